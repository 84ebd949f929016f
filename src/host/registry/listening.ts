import { once } from 'node:events';
import { connect } from 'node:net';

export async function isListening(host: string, port: number): Promise<boolean> {
  const socket = connect({ host, port });
  const isConnected = await once(socket, 'connect').then(
    () => true,
    () => false,
  );
  socket.destroy();
  return isConnected;
}
