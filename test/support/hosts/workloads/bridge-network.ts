import type { PrivateHost } from '../private-host.ts';

const bridgeNetwork = {
  cniVersion: '1.0.0',
  name: 'third-party',
  plugins: [
    {
      type: 'bridge',
      bridge: 'cni0',
      isDefaultGateway: true,
      hairpinMode: true,
      ipam: { type: 'host-local', ranges: [[{ subnet: '10.244.0.0/24' }]] },
    },
  ],
};

/** Installs the standard bridge plugin as another pod network. The host needs an /opt of its own. */
export const installBridge = (host: PrivateHost): Promise<string> =>
  host.sh(
    'mkdir -p /opt/cni/bin /etc/cni/net.d; cp /usr/lib/cni/* /opt/cni/bin; cat >/etc/cni/net.d/10-bridge.conflist',
    JSON.stringify(bridgeNetwork),
  );
