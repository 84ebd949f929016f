import { describe, expect, it } from 'vitest';
import { defaultConfig, parseConfig } from './parse.ts';

const HEADER = 'kind: Cluster\napiVersion: kind.x-k8s.io/v1alpha4\n';
const parse = (body: string) => parseConfig(HEADER + body, 'kind.yaml');

describe('parseConfig', () => {
  it('gives a file without nodes one control plane', () => {
    expect(parse('nodes:\nnetworking: ~')).toEqual(defaultConfig);
    expect(defaultConfig.nodes.map(({ role }) => role)).toEqual(['control-plane']);
  });

  it('keeps the text of values that look like numbers or booleans', () => {
    const { name, nodes } = parse('name: 007\nnodes:\n- labels: {a: 1.10, b: true, c: no, d: }');
    expect([name, nodes[0]?.labels]).toEqual(['007', { a: '1.10', b: 'true', c: 'no', d: '' }]);
  });

  it('reads anchors, merge keys, "yes" and a protocol in lower case', () => {
    const { nodes, networking } = parse(`networking: {disableDefaultCNI: yes}
nodes:
- &first {extraPortMappings: [{containerPort: 53, protocol: udp}]}
- {<<: *first, role: worker}`);
    expect(networking.disableDefaultCNI).toBe(true);
    expect(nodes[1]).toMatchObject({
      role: 'worker',
      extraPortMappings: [{ containerPort: 53, hostPort: 0, protocol: 'UDP' }],
    });
  });

  it.each([
    ['nodes:\n- extraPortMapping: []', 'nodes[0] has the unknown field "extraPortMapping"; its fields are role,'],
    ['nodes:\n- role: master', 'nodes[0].role must be one of control-plane, worker, not "master"'],
    ['nodes:\n- role: worker', 'must have at least one control-plane node'],
    ['nodes: {role: worker}', 'nodes must be a list'],
    ['networking: {apiServerPort: 70000}', 'networking.apiServerPort must be a port'],
    ['featureGates: {A: maybe}', 'featureGates.A must be true or false'],
    ['name: a\nname: b', 'name'],
  ])('refuses %j', (body, message) => {
    expect(() => parse(body)).toThrow(message);
    expect(() => parse(body)).toThrow(/^kind\.yaml: /);
  });

  it.each(['', 'nodes: 3', 'kind: Cluster\napiVersion: kind.sigs.k8s.io/v1alpha3'])(
    'refuses the other file %j',
    (text) => {
      expect(() => parseConfig(text, '-')).toThrow('it must have "kind: Cluster"');
    },
  );
});
