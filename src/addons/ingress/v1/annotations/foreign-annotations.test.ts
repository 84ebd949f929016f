import { expect, test } from 'vitest';
import { type Restriction, restrictionOf } from './foreign-annotations.ts';

const expected: Record<Restriction | 'none', string> = {
  paths: `
    k8s.apisix.apache.org/allowlist-source-range: 10.0.0.1
    k8s.apisix.apache.org/plugin-config-name: keys
    k8s.apisix.apache.org/http-block-methods: DELETE
    haproxy.router.openshift.io/ip_whitelist: 10.0.0.1
    ingress.pomerium.io/allow_any_authenticated_user: true
    ingress.pomerium.io/allow_public_unauthenticated_access: false
    ingress.pomerium.io/pass_identity_headers: true
    zalando.org/skipper-filter: grantFlow()
    zalando.org/skipper-predicate: Method("GET")
    higress.io/auth-type: basic
    konghq.com/plugins: key-auth
    k8s.ngrok.com/traffic-policy: staff
    alb.ingress.kubernetes.io/scheme: internal
    alb.ingress.kubernetes.io/security-groups: sg-1
    appgw.ingress.kubernetes.io/use-private-ip: true
    traefik.ingress.kubernetes.io/router.entrypoints: vpn
    ngnix.ingres.kubernetes.io/whitelist-source-range: 10.0.0.1
    nginx.ingress.kubernetes.io.auth-url: http://sso
    nginx.ingress.kubernetes.io/auht-url: http://sso
    nginx.ingress.kubernetes.io/whitlist: 10.0.0.1
    haproxy.org/allow-list: none
    example.com/permitted: 10.0.0.0/8, ::1/128
    example.com/requireLogin: yes
    example.com/disable-auth: false
    example.com/ranges: ["10.0.0.0/8"]
    example.com/allowed-subnets: office
    example.com/trusted-ips: 10.0.0.0/8
    example.com/zero-trust-auth: staff
    haproxy.org/whitelist-subnets: 10.0.0.1
    nginx.ingress.kubernetes.io/forwarded-auth-url: http://sso
    networking.gke.io/security-policy: staff
    example.com/public-auth: disabled
    auth-type: basic`,
  hosts: `
    nginx.ingress.kubernetes.io/auth-tls-secret: ca
    nginx.ingress.kubernetes.io/server-snippet: deny all;
    nginx.ingress.kubernetes.io/ssl-passthrough: true
    traefik.ingress.kubernetes.io/router.tls.options: mtls
    haproxy.org/client-ca: ca
    nginx.ingress.kubernetes.io/auth-tls-trusted-ca: ca
    ingress.cilium.io/tls-passthrough: enabled
    example.com/enableMTLS: true
    nginx.org/policies: staff
    alb.ingress.kubernetes.io/mutual-authentication: [{}]`,
  http: `
    traefik.ingress.kubernetes.io/router.entrypoints: websecure
    traefik.ingress.kubernetes.io/router.tls: true
    konghq.com/protocols: https
    kubernetes.io/ingress.allow-http: false`,
  none: `
    cert-manager.io/cluster-issuer: letsencrypt
    cert-manager.io/private-key-rotation-policy: Always
    acme.cert-manager.io/http01-edit-in-place: true
    kubernetes.io/tls-acme: true
    kubernetes.io/ingress.class: skiff
    external-dns.alpha.kubernetes.io/access: private
    meta.helm.sh/release-name: auth
    helm.sh/resource-policy: keep
    checksum/auth-secret: abc
    link.argocd.argoproj.io/login: https://sso
    gethomepage.dev/widget.apiKey: abc
    example.com/author: ada
    example.com/backup-policy: daily
    example.com/auto-deploy: true
    ingress.pomerium.io/allow_public_unauthenticated_access: true
    traefik.ingress.kubernetes.io/router.entrypoints: web, websecure
    traefik.ingress.kubernetes.io/router.tls.certresolver: acme
    alb.ingress.kubernetes.io/scheme: internet-facing
    alb.ingress.kubernetes.io/ssl-policy: ELBSecurityPolicy-2016-08
    haproxy.org/cors-allow-origin: *
    konghq.com/strip-path: true
    traefik.ingress.kubernetes.io/rule-type: PathPrefixStrip
    traefik.frontend.rule.type: PathPrefixStrip
    ingress.kubernetes.io/https-forwarding-rule: k8s2-fs-web
    ingress.kubernetes.io/content-security-policy: default-src 'self'
    ingress.kubernetes.io/frame-deny: true
    ingress.kubernetes.io/browser-xss-filter: true
    ingress.cilium.io/tls-passthrough: disabled
    projectcontour.io/websocket-routes: /ws
    appgw.ingress.kubernetes.io/rewrite-rule-set: headers
    alb.ingress.kubernetes.io/manage-backend-security-group-rules: true
    alb.ingress.kubernetes.io/subnets: subnet-1
    nginx.org/set-real-ip-from: 10.0.0.0/8
    example.com/trusted-proxies: 10.0.0.0/8
    example.com/custom-tls: true
    nginx.ingress.kubernetes.io/enable-global-auth: false
    nginx.ingress.kubernetes.io/limit-whitelist: 10.0.0.0/8
    nginx.ingress.kubernetes.io/client-body-buffer-size: 1m`,
};

test.each(Object.entries(expected))(
  'classifies other controllers\' annotations with the restriction "%s"',
  (restriction, lines) => {
    for (const line of lines.trim().split(/\n +/)) {
      const [key = '', value = ''] = line.split(': ');
      expect(restrictionOf(key, { [key]: value }) ?? 'none', line).toBe(restriction);
    }
  },
);
