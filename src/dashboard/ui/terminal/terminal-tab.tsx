import { Lock, SquareTerminal } from 'lucide-preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { Select } from '../components/controls.tsx';
import { Empty, FailureState, Loading, Notice } from '../components/states.tsx';
import { deniedText, useAccess } from '../data/access.ts';
import { findResource } from '../data/cluster.ts';
import { context, param, setParams } from '../data/location.ts';
import { type Filter, useWatch } from '../data/use-watch.ts';
import { startShell } from './shell-session.ts';

const MAX_CHOICES = 200;

/** A shell in one of the pods that `filter` selects. It starts on request, so that following a link runs nothing. */
export function TerminalTab({ filter }: { readonly filter: Filter }) {
  const { namespace = '' } = filter;
  const watched = useWatch('digest', findResource('pods'), filter);
  const choices = [...watched.items.values()]
    .filter(({ pod }) => pod?.node && !pod.terminal && pod.status !== 'Terminating')
    .flatMap(({ name, pod }) => pod?.containers.map((container) => `${name}/${container}`) ?? [])
    .slice(0, MAX_CHOICES);
  const chosen = choices.find((one) => one === param('target')) ?? choices[0];
  const access = {
    group: '',
    resource: 'pods',
    subresource: 'exec',
    namespace,
    name: chosen?.split('/')[0],
  };
  // The WebSocket handshake is a GET, and Kubernetes checks create as well.
  const needs = ['create', 'get'].map((verb) => ({ ...access, verb }));
  const allowed = useAccess(...needs);
  const [session, setSession] = useState<{ pod: string; container: string; command: string }>();
  const [ended, setEnded] = useState<string>();
  const [open, setOpen] = useState(false);
  const screen = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (!session || !screen.current) return;
    setEnded(undefined);
    setOpen(false);
    return startShell(
      screen.current,
      { ...session, namespace, context: context.peek() },
      { onOpen: () => setOpen(true), onEnd: setEnded },
    );
  }, [session]);

  if (!session) {
    if (watched.failure) return <FailureState failure={watched.failure} />;
    if (allowed === false) {
      return (
        <Empty title="You cannot open a terminal" icon={Lock}>
          <p>{deniedText(...needs)}</p>
        </Empty>
      );
    }
    if (!watched.loaded || allowed === undefined) return <Loading />;
    if (!chosen) return <Empty title="No container is running" icon={SquareTerminal} />;
  }
  const connect = (event: SubmitEvent & { currentTarget: HTMLFormElement }) => {
    event.preventDefault();
    const [pod = '', container = ''] = chosen?.split('/') ?? [];
    setSession({ pod, container, command: String(new FormData(event.currentTarget).get('command')).trim() });
  };
  return (
    <>
      <form class="row toolbar" onSubmit={connect}>
        <Select
          label="Container"
          value={chosen ?? ''}
          options={choices.map((one) => [one, one])}
          onChange={(target) => setParams({ target })}
        />
        <input name="command" aria-label="Command" placeholder="Command (default: bash or sh)" size={30} />
        <button type="submit" class="primary" disabled={!chosen}>
          {session ? 'Reconnect' : 'Connect'}
        </button>
        {session && open && !ended && (
          <small class="push">
            <kbd>Shift Tab</kbd> leaves the terminal.
          </small>
        )}
      </form>
      {ended && <Notice tone="neutral">{ended}</Notice>}
      {session ? (
        <div class="card grow console shell-screen">
          <div ref={screen} />
        </div>
      ) : (
        <div class="card">
          <Empty title="Open a shell in a container" icon={SquareTerminal}>
            <p>Choose a container and connect. The session ends when you leave this tab.</p>
          </Empty>
        </div>
      )}
    </>
  );
}
