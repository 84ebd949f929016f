import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { packChart } from '../../src/kube/helm/chart-archive.ts';
import { busyboxImageName } from './hosts/workloads/busybox-image.ts';
import { needs } from './needs.ts';

export type ChartSources = Readonly<Record<string, string | Buffer>>;

/** An archive with a Chart.yaml and `files`, whose paths are relative to the chart. */
export function chartArchive(name: string, version: string, files: ChartSources): Promise<Buffer> {
  const metadata = `apiVersion: v2\nname: ${name}\nversion: ${version}\nappVersion: "${version}"\ndescription: The ${name} test chart\n`;
  const all = Object.entries({ 'Chart.yaml': metadata, ...files });
  return packChart(new Map(all.map(([path, content]) => [`${name}/${path}`, Buffer.from(content)])));
}

const schema = {
  $schema: 'http://json-schema.org/draft-07/schema#',
  type: 'object',
  additionalProperties: false,
  properties: {
    replicas: { $ref: '#/definitions/count', description: 'Number of web servers.' },
    greeting: { type: 'string', description: 'What the servers answer.' },
    image: { type: 'string' },
    password: { type: 'string' },
    persistence: { type: 'object', properties: { enabled: { type: 'boolean' } } },
  },
  definitions: { count: { type: 'integer', minimum: 1 } },
};

/** Serves "GREETING VERSION" at / on node port 30080, and its volume, to which each pod adds a line, at /data/starts. */
export const webChart: ChartSources = {
  'README.md': `# Web

A **small** web server &amp; its volume. See [the manual](https://example.com/manual).

| Value | Default |
| ----- | ------- |
| \`replicas\` | 1 |

<script>document.title = 'script ran'</script>

![badge](https://example.com/badge.svg) <img src="https://example.com/pixel.gif" onerror="alert(1)">
[unsafe](javascript:alert(1)) and [relative](/c/other/r/secrets)

\`\`\`sh
skiff package install web
\`\`\`
`,
  'values.yaml': `# How many pods.\nreplicas: 1\ngreeting: hello\nimage: ${busyboxImageName}\npassword: first-password\npersistence: {enabled: true}\n`,
  'values.schema.json': JSON.stringify(schema),
  'templates/NOTES.txt': 'Open port 30080 of a node.',
  'templates/web.yaml': `apiVersion: apps/v1
kind: Deployment
metadata: {name: "{{ .Release.Name }}"}
spec:
  replicas: {{ .Values.replicas }}
  selector: {matchLabels: {app: "{{ .Release.Name }}"}}
  template:
    metadata: {labels: {app: "{{ .Release.Name }}"}}
    spec:
      terminationGracePeriodSeconds: 0
      volumes:
      - name: data
        {{ if .Values.persistence.enabled }}persistentVolumeClaim: {claimName: "{{ .Release.Name }}"}{{ else }}emptyDir: {}{{ end }}
      containers:
      - name: web
        image: {{ .Values.image }}
        imagePullPolicy: Never
        volumeMounts: [{name: data, mountPath: /www/data}]
        env: [{name: TEXT, value: "{{ .Values.greeting }} {{ .Chart.Version }}"}]
        command: [sh, -c, 'echo "$TEXT" | tee /www/index.html >>/www/data/starts; exec httpd -f -p 8080 -h /www']
---
apiVersion: v1
kind: Service
metadata: {name: "{{ .Release.Name }}"}
spec: {type: NodePort, selector: {app: "{{ .Release.Name }}"}, ports: [{port: 8080, nodePort: 30080}]}
---
apiVersion: v1
kind: Secret
metadata: {name: "{{ .Release.Name }}"}
stringData: {password: "{{ .Values.password }}"}
{{- if .Values.persistence.enabled }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: "{{ .Release.Name }}"}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
{{- end }}
`,
};

/** Writes a chart repository with versions 1.0.0 and 2.0.0 of a chart. Returns the archives' paths. */
export async function writeRepository(dir: string, name: string, files: ChartSources): Promise<string[]> {
  mkdirSync(dir, { recursive: true });
  const archives = ['1.0.0', '2.0.0'].map(async (version) => {
    const path = join(dir, `${name}-${version}.tgz`);
    writeFileSync(path, await chartArchive(name, version, files));
    return path;
  });
  const paths = await Promise.all(archives);
  needs("whyNoProgram('helm')");
  await promisify(execFile)('helm', ['repo', 'index', dir]);
  return paths;
}

/** Serves a directory on loopback. Below /private it asks for the user "reader" with the password "secret". */
export async function serveRepository(dir: string): Promise<{ readonly url: string; close(): void }> {
  const server = createServer(({ url = '', headers }, response) => {
    const isRefused = url.startsWith('/private/') && headers.authorization !== `Basic ${btoa('reader:secret')}`;
    try {
      response.writeHead(isRefused ? 401 : 200).end(readFileSync(join(dir, url.replace('/private', ''))));
    } catch {
      response.destroy();
    }
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = server.address();
  return { url: `http://127.0.0.1:${typeof address === 'object' && address?.port}`, close: () => server.close() };
}
