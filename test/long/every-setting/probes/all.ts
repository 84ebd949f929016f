import type { Component } from '../../../../src/machine/config/model/setting.ts';
import type { Entries } from '../probe.ts';
import { admission, authorization } from './access.ts';
import { agent } from './agent.ts';
import { audit } from './audit.ts';
import { authentication } from './authentication.ts';
import { diagnostics } from './diagnostics.ts';
import { features, general } from './general.ts';
import { kubelet } from './kubelet.ts';
import { limits } from './limits.ts';
import { serving } from './serving.ts';
import { backups, encryption, etcd } from './storage.ts';

export const probes: Readonly<Record<Component, Readonly<Record<string, Entries>>>> = {
  server: {
    ...general,
    ...serving,
    ...authentication,
    ...audit,
    ...admission,
    ...authorization,
    ...encryption,
    ...features,
    ...limits,
    ...diagnostics,
    ...etcd,
    ...backups,
  },
  agent: { ...agent, ...kubelet },
};
