/** Of service account tokens, without --service-account-issuer. */
export const defaultIssuer = 'https://kubernetes.default.svc.cluster.local';
