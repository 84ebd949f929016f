import type { IncomingMessage, ServerResponse } from 'node:http';

/**
 * Answers like oauth2-proxy: /oauth2/auth gives 202 with the user's headers for the cookie "session=NAME", else 401.
 * The session "status-NNN" gives that status, and "refresh" also a new cookie.
 */
export function answerAuth({ url, headers }: IncomingMessage, response: ServerResponse): void {
  const user = /(?:^|; )session=([^;]+)/.exec(headers.cookie ?? '')?.[1];
  const status = Number(user?.match(/^status-(\d+)$/)?.[1]);
  if (!url?.startsWith('/oauth2/auth')) response.writeHead(404);
  else if (!user) response.writeHead(401, { 'www-authenticate': 'Bearer', 'set-cookie': 'csrf=1' });
  else if (status) response.writeHead(status, { location: 'http://login.example/' });
  else {
    response.writeHead(202, {
      'x-auth-request-user': user,
      authorization: `Bearer ${'t'.repeat(6000)}`,
      ...(user === 'refresh' && { 'set-cookie': ['session=new', 'other=1'] }),
    });
  }
  response.end('from the authentication server');
}
