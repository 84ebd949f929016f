import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ServerAddonContext } from '../../kube/component-base/addon.ts';
import { ComponentManager, type Running } from '../../kube/component-base/component.ts';
import { install } from './install.ts';
import { followSettings } from './listener/follow-settings.ts';
import { Listener } from './listener/listener.ts';
import { createRouter } from './listener/router.ts';
import { DEFAULT_SETTINGS, type Settings } from './listener/settings.ts';
import { startBatchController } from './project/controller.ts';
import { accountEndpoints, batchEndpoints } from './project/endpoints.ts';
import { Project } from './project/project.ts';

/** For test clusters, which have no data directory. */
const EPHEMERAL_SETTINGS: Settings = { bindAddress: '127.0.0.1', port: 0, loopbackPort: 0 };

export async function startGrid(context: ServerAddonContext): Promise<Running> {
  const { client, clock, log, directory, sharedStore } = context;
  if (sharedStore) {
    throw new Error(
      'it keeps its files on one server, so it does not run in a cluster on etcd; disable the add-on here, and use a cluster with the embedded store',
    );
  }
  await install(context);
  return ComponentManager.run(async (manager) => {
    const dir = directory ?? (await mkdtemp(join(tmpdir(), 'skiff-grid-')));
    if (!directory) manager.defer('directory', () => rm(dir, { recursive: true, force: true }));
    const project = manager.add('project', await Project.open(dir, clock));
    const listener = new Listener(project.keys, createRouter(project, log));
    manager.add('batches', await startBatchController(context, project, () => listener.problem));
    manager.add('listener', listener);
    const defaults = { ...DEFAULT_SETTINGS, ...(context.isLoopbackOnly && { bindAddress: '127.0.0.1' }) };
    manager.add('settings', await followSettings(context, listener, directory ? defaults : EPHEMERAL_SETTINGS));
    const endpoints = [...accountEndpoints(project, listener), ...batchEndpoints(project, listener, client)];
    manager.defer('endpoints', context.serveEndpoints(endpoints));
    return manager;
  });
}
