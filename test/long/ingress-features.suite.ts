import type { ChildProcess } from 'node:child_process';
import { getServers } from 'node:dns';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { run } from '../../src/lib/process/run.ts';
import { eventually } from '../support/eventually.ts';
import type { BorrowCluster } from '../support/hosts/shared-cluster.ts';
import type { SkiffCluster } from '../support/hosts/skiff-cluster.ts';
import { busyboxImageName } from '../support/hosts/workloads/busybox-image.ts';
import { type IngressOptions, ingressOf } from '../support/ingress-fixtures.ts';

const NODE = '192.168.77.2';
/** Stands for another machine. The node translates it to the pod sso. */
const OUTSIDE = '198.51.100.7';
const SCRIPTS = {
  who: 'echo; echo "$HOSTNAME $HTTP_X_AUTH_REQUEST_USER $HTTP_X_REAL_IP"',
  auth: `if [ "$HTTP_COOKIE" = session=ann ]; then printf 'Status: 202 OK\\r\\nX-Auth-Request-User: ann\\r\\n\\r\\n'
    else printf 'Status: 401 No\\r\\n\\r\\n'; fi`,
  moved: `printf 'Status: 302 Found\\r\\nLocation: http://${NODE}:9911/\\r\\n\\r\\n'`,
};

/** On the node: a service that records every connection, a TLS backend, and DNS with node.test and outside.test. */
const NODE_SERVERS = `
  const [node, outside, resolver] = process.argv.slice(1);
  http.createServer((_, response) => response.end()).on('connection', () => fs.writeFileSync('reached', '')).listen(9911);
  const pair = { cert: fs.readFileSync('backend.crt'), key: fs.readFileSync('backend.key') };
  https.createServer(pair, (_, response) => response.end('secure')).listen(9912);
  const socket = dgram.createSocket('udp4').bind(53, resolver).on('message', (query, peer) => {
    const head = Buffer.from(query.subarray(0, query.indexOf(0, 12) + 5));
    head.set([0x81, 0x80, 0, 1, 0, 1, 0, 0, 0, 0], 2);
    const address = (query.includes('outside') ? outside : node).split('.').map(Number);
    socket.send([head, Buffer.from([0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 9, 0, 4, ...address])], peer.port, peer.address);
  });`;

export function ingressFeaturesSuite(borrow: BorrowCluster): void {
  let cluster: SkiffCluster;
  let servers: ChildProcess | undefined;
  const file = (name: string) => join(cluster.home, name);
  const ingress = (name: string, annotations: IngressOptions['annotations'], options: IngressOptions = {}) => {
    const { apiVersion, kind, metadata, spec } = ingressOf(name, { annotations, ...options });
    return { apiVersion, kind, metadata: { name, annotations: metadata.annotations }, spec };
  };
  const service = (name: string, spec: object, namespace = 'default') => ({
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name, namespace },
    spec,
  });
  const onNode = (name: string, port: number) => [
    service(name, { ports: [{ port: 80 }] }),
    {
      apiVersion: 'discovery.k8s.io/v1',
      kind: 'EndpointSlice',
      metadata: { name, labels: { 'kubernetes.io/service-name': name } },
      addressType: 'IPv4',
      endpoints: [{ addresses: [NODE] }],
      ports: [{ port }],
    },
  ];
  /** The body, then the status. A bare host stands for its page "who". */
  const curl = async (target: string, ...args: string[]) => {
    const url = target.includes('/') ? target : `http://${target}/cgi-bin/who`;
    const options = ['-skm15', '--noproxy', '*', '--connect-to', `::${NODE}:`, '-w', ' %{http_code}'];
    return (await cluster.namespace.run('curl', [...options, ...args, url])).stdout.replace(/\s+/g, ' ').trim();
  };
  const answers = (target: string, pattern: RegExp, ...args: string[]) =>
    eventually(async () => expect(await curl(target, ...args), target).toMatch(pattern), { withinMs: 30_000 });
  const loggedIn = ['-b', 'session=ann', '-H', 'X-Auth-Request-User: root'];

  beforeAll(async () => {
    cluster = await borrow();
    await cluster.kubectl('create namespace auth');
    const scripts = Object.entries(SCRIPTS).map(
      ([name, text]) => `echo ${btoa(`#!/bin/sh\n${text}`)} | base64 -d > ${name}`,
    );
    const command = [
      'sh',
      '-c',
      `mkdir -p /www/cgi-bin; cd /www; hostname > index.html; cd cgi-bin; ${scripts.join(';')}; chmod +x *; exec httpd -f -p 80 -h /www`,
    ];
    for (const [name, namespace] of Object.entries({ web: 'default', next: 'default', sso: 'auth' })) {
      const spec = { containers: [{ name, image: busyboxImageName, command }], terminationGracePeriodSeconds: 0 };
      const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name, namespace, labels: { name } }, spec };
      await eventually(() =>
        cluster.apply(pod, service(name, { selector: { name }, ports: [{ port: 80 }] }, namespace)),
      );
    }
    for (const namespace of ['default', 'auth'])
      await cluster.kubectl(`-n ${namespace} wait --for=condition=Ready pod --all --timeout=90s`);

    // The CAs of testAuthority may not sign revocation lists.
    const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1'.split(' ');
    await run('openssl', [...request, '-subj', '/CN=ca', '-keyout', file('ca.key'), '-out', file('ca.crt')]);
    const issuing = ['-CA', file('ca.crt'), '-CAkey', file('ca.key')];
    for (const name of ['ann', 'backend']) {
      const own = ['-subj', `/CN=${name}`, '-addext', `subjectAltName=DNS:${name}.test`];
      await run('openssl', [
        ...request,
        ...issuing,
        ...own,
        '-keyout',
        file(`${name}.key`),
        '-out',
        file(`${name}.crt`),
      ]);
    }
    await cluster.kubectl(`create secret generic ca --from-file=${file('ca.crt')}`);
    const [resolver = ''] = getServers();
    await cluster.namespace.run('ip', ['address', 'add', `${resolver}/32`, 'dev', 'lo']);
    const pod = await cluster.kubectl('-n auth get pod sso -o jsonpath={.status.podIP}');
    await cluster.namespace.run('ip', ['route', 'add', OUTSIDE, 'via', pod]);
    const chain = `type nat hook output priority -150; ip daddr ${OUTSIDE} dnat to ${pod};`;
    await cluster.namespace.run('nft', [`table ip outside { chain output { ${chain} }; }`]);
    servers = cluster.namespace.spawn('env', [
      '-C',
      cluster.home,
      process.execPath,
      '--eval',
      NODE_SERVERS,
      NODE,
      OUTSIDE,
      resolver,
    ]);
    await cluster.apply(...onNode('private', 9911), ...onNode('secure', 9912));
  });
  afterAll(async () => {
    servers?.kill();
  });

  it('authenticates through a Service, a DNS name and its own routes', async () => {
    const urls = {
      service: 'http://sso.auth.svc.cluster.local',
      named: 'http://outside.test',
      same: 'https://$host',
      own: 'http://node.test',
    };
    const auth = { paths: ['=/cgi-bin/auth'], service: 'next' };
    await cluster.apply(
      ...Object.entries(urls).map(([name, url]) =>
        ingress(name, { 'auth-url': `${url}/cgi-bin/auth`, 'auth-response-headers': 'X-Auth-Request-User' }),
      ),
      ingress('same-auth', {}, { ...auth, host: 'same' }),
      ingress('own-auth', {}, { ...auth, host: 'node.test' }),
    );
    for (const host of Object.keys(urls)) {
      await answers(host, /^web ann \S+ 200$/, ...loggedIn);
      expect(await curl(host), host).toMatch(/ 401$/);
    }
  });

  it("an authentication URL does not reach the node's own services", async () => {
    const clusterIp = await cluster.kubectl('get service private -o jsonpath={.spec.clusterIP}');
    const hosts = [
      `${NODE}:9911`,
      '10.244.0.1:9911',
      'node.test:9911',
      'a.localhost:9911',
      'alias.default.svc:9911',
      'private.default.svc',
      clusterIp,
      await cluster.kubectl('-n auth get pod sso -o jsonpath={.status.podIP}'),
    ];
    await cluster.apply(
      service('alias', { type: 'ExternalName', externalName: 'node.test' }),
      ...hosts.map((host, index) => ingress(`guard${index}`, { 'auth-url': `http://${host}/` })),
      ingress('moved', { 'auth-url': 'http://sso.auth.svc/cgi-bin/moved' }),
    );
    for (const name of [...hosts.map((_, index) => `guard${index}`), 'moved']) await answers(name, / 500$/);
    await eventually(async () => {
      const events = await cluster.kubectl('get events --field-selector reason=InvalidRule');
      for (const index of hosts.keys()) expect(events).toMatch(new RegExp(`ingress/guard${index} .* leads to `));
    });
    expect(existsSync(file('reached'))).toBe(false);
    await cluster.fetch(`http://${NODE}:9911/`);
    expect(existsSync(file('reached'))).toBe(true);
  });

  it('requires a client certificate that is not revoked', async () => {
    const ann = ['--cert', file('ann.crt'), '--key', file('ann.key')];
    const url = 'https://mutual/cgi-bin/who';
    writeFileSync(file('index'), '');
    writeFileSync(
      file('ca.cnf'),
      `[ca]\ndefault_ca=own\n[own]\ndatabase=${file('index')}\ndefault_md=sha256\ndefault_crl_days=1`,
    );
    const openssl = (...args: string[]) =>
      run('openssl', ['ca', '-config', file('ca.cnf'), '-cert', file('ca.crt'), '-keyfile', file('ca.key'), ...args]);
    const publish = async () => {
      const stringData = { 'ca.crt': readFileSync(file('ca.crt'), 'utf8'), 'ca.crl': await openssl('-gencrl') };
      await cluster.apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'clients' }, stringData });
    };
    await publish();
    await cluster.apply(ingress('mutual', { 'auth-tls-secret': 'default/clients' }));
    await answers(url, /^web .* 200$/, ...ann);
    expect([await curl(url), await curl('mutual')]).toEqual([expect.stringMatching(/ 400$/), '308']);
    expect(await curl('https://other/', '-H', 'host: mutual', ...ann)).toMatch(/ 421$/);
    await openssl('-revoke', file('ann.crt'));
    await publish();
    await answers(url, / 400$/, ...ann);
  });

  it('serves a canary, limits, custom headers and error pages', async () => {
    await cluster.kubectl('create configmap headers --from-literal=X-Frame-Options=DENY');
    await cluster.apply(
      ingress('split', { 'custom-headers': 'headers', 'custom-http-errors': '404', 'default-backend': 'next' }),
      ingress('canary', { canary: 'true', 'canary-by-cookie': 'new' }, { host: 'split', service: 'next' }),
      ingress('limited', { 'limit-rpm': '1', 'limit-burst-multiplier': '1' }),
    );
    await answers('split', /^next /, '-b', 'new=always');
    expect(await curl('split', '-i')).toMatch(/x-frame-options: DENY .*web /);
    expect(await curl('http://split/absent')).toBe('next 200');
    await answers('limited', / 200$/);
    await answers('limited', / 503$/);
  });

  it('verifies a backend, and passes TLS through', async () => {
    const verifying = (name: string) => ({
      'backend-protocol': 'HTTPS',
      'proxy-ssl-secret': 'ca',
      'proxy-ssl-verify': 'on',
      'proxy-ssl-name': name,
    });
    const secure = { service: 'secure' };
    await cluster.apply(
      ingress('wrong', verifying('other.test'), secure),
      ingress('verified', verifying('backend.test'), secure),
      ingress('through', { 'ssl-passthrough': 'true' }, secure),
    );
    await answers('https://through/', /^secure 200$/);
    await answers('verified', /^secure 200$/);
    expect(await curl('wrong')).toMatch(/ 503$/);
    expect(await curl('https://same/cgi-bin/who', ...loggedIn)).toBe(`web ann ${NODE} 200`);
  });

  it("takes the client's address from a load balancer in front", async () => {
    const settings = ['proxy-protocol-from', 'forwarded-headers-from'].map((key) => `--from-literal=${key}=${NODE}`);
    await cluster.kubectl(`-n kube-system create configmap skiff-ingress ${settings.join(' ')}`);
    const proxied = [...loggedIn, '--haproxy-protocol', '-H', 'X-Forwarded-For: 192.0.2.7'];
    for (const target of ['service', 'https://same/cgi-bin/who'])
      await answers(target, /^web ann 192.0.2.7 200$/, ...proxied);
  });
}
