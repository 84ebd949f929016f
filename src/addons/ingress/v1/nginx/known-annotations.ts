/** How the names of ingress-nginx's annotations begin. Many manifests have others, such as keys of its ConfigMap. */
const BEGINNINGS = `
  affinity allowlist- app-root auth- backend-protocol canary client-body-buffer-size configuration-snippet
  connection-proxy-header cors- custom-headers custom-http-errors default-backend denylist- disable-proxy-intercept-errors
  enable-access-log enable-cors enable-global-auth enable-modsecurity enable-opentelemetry enable-owasp enable-rewrite-log
  fastcgi- force-ssl-redirect from-to-www-redirect global-rate-limit http2-push-preload limit- load-balance mirror- modsecurity-
  opentelemetry- permanent-redirect preserve-trailing-slash proxy- relative-redirects rewrite-target satisfy server-alias
  server-snippet service-upstream session-cookie- ssl-ciphers ssl-passthrough ssl-prefer-server-ciphers ssl-redirect
  stream-snippet temporal-redirect upstream-hash-by upstream-vhost use-port-in-redirects use-regex whitelist- x-forwarded-prefix`
  .trim()
  .split(/\s+/);

export const isNginxAnnotation = (name: string): boolean => BEGINNINGS.some((start) => name.startsWith(start));
