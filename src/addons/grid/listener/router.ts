import type { IncomingMessage, RequestListener } from 'node:http';
import { TLSSocket } from 'node:tls';
import type { Logger } from '../../../lib/log.ts';
import { lookUpAccount, masterPage, projectConfig, signUpRefusal } from '../boinc/pages.ts';
import { SchedulerRequest } from '../boinc/request.ts';
import { refusalReply, schedule } from '../boinc/scheduler.ts';
import { CodeSigner } from '../boinc/signing.ts';
import { MalformedXmlError } from '../boinc/xml.ts';
import type { Project } from '../project/project.ts';
import type { AccountRecord } from '../storage/accounts.ts';
import { bodyOf, type Exchange, HttpError, send, sendXml } from './exchange.ts';
import { RateLimits } from './rate-limits.ts';
import { download, upload } from './transfers.ts';
import { nextQuestion, takeVerdict } from './validator.ts';
import { nextTask, returnError, returnOutput, takeProgress } from './workers.ts';

const MAX_REQUEST_BYTES = 2 ** 21;
/** The account key is a request's first element. */
const MAX_ANONYMOUS_BYTES = 1024;
const REQUEST_TIMEOUT_MS = 60_000;
const HOST = /^([\w.-]{1,150}|\[[0-9a-fA-F:.]{2,45}\])(:\d{1,5})?$/;
const LOOPBACK_HOST = /^(127\.0\.0\.1|localhost)(:|$)/;

/** The URL that the client used. A proxy in front of the loopback port must not make it continue without TLS. */
function projectUrl({ headers: { host = '' }, socket }: IncomingMessage): string {
  if (!HOST.test(host)) throw new HttpError(400, 'the Host header is invalid');
  return `${!(socket instanceof TLSSocket) && LOOPBACK_HOST.test(host) ? 'http' : 'https'}://${host}/`;
}

/** Everything that volunteers and worker pods can ask for. Paths contain tokens, so they are never logged. */
export function createRouter(project: Project, log: Logger): RequestListener {
  const signer = new CodeSigner(project.keys.codeSigningKey);
  const limits = new RateLimits(project.clock);

  async function schedulerRpc(exchange: Exchange): Promise<void> {
    const url = projectUrl(exchange.request);
    const request = new SchedulerRequest();
    const timer = project.clock.after(REQUEST_TIMEOUT_MS, () => exchange.request.destroy());
    let account: AccountRecord | undefined;
    let anonymousBytes = 0;
    try {
      for await (const chunk of bodyOf(exchange, MAX_REQUEST_BYTES)) {
        const head = account ? 0 : MAX_ANONYMOUS_BYTES - anonymousBytes;
        if (!account) {
          request.write(chunk.subarray(0, head));
          anonymousBytes += chunk.length;
          account = project.accounts.authenticate(request.authenticator);
          if (account) limits.admitAccount(account.name, exchange);
          else if (anonymousBytes >= MAX_ANONYMOUS_BYTES) break;
        }
        if (account) limits.admitXml(account.name, chunk.length - head);
        request.write(chunk.subarray(head));
      }
    } finally {
      timer.stop();
    }
    if (!account) {
      limits.admitAnonymous(exchange);
      return sendXml(exchange, refusalReply('The account key is not valid. Ask the administrator for an invitation.'));
    }
    if (!request.complete) throw new MalformedXmlError('the scheduler request is incomplete');
    sendXml(exchange, await schedule(project, signer, account, request, url));
  }

  function anonymous(route: string, query: string, exchange: Exchange): void {
    limits.admitAnonymous(exchange);
    const url = projectUrl(exchange.request);
    if (route === 'GET /') send(exchange, 200, masterPage(url), 'text/html');
    else if (route === 'GET /get_project_config.php') sendXml(exchange, projectConfig(url));
    else if (route === 'GET /create_account.php') sendXml(exchange, signUpRefusal());
    else if (route === 'GET /lookup_account.php')
      sendXml(exchange, lookUpAccount(project.accounts, new URLSearchParams(query)));
    else throw new HttpError(404, 'no such path, or the token is not valid');
  }

  async function route(exchange: Exchange): Promise<void> {
    const { method, url = '' } = exchange.request;
    const [path = '', query = ''] = url.split('?', 2);
    if (method === 'POST' && path === '/scheduler') return schedulerRpc(exchange);
    const [, token = '', action, name = ''] = path.split('/', 4);
    const grant = new URLSearchParams(query).get('grant') ?? undefined;
    const known = project.authenticate(token);
    const caller = known && !known.batch ? { ...known, grant } : known;
    if (!caller) return anonymous(`${method} ${path}`, query, exchange);
    limits.admitAccount(`${caller.batch ?? ''}${caller.account}`, exchange);
    if (method === 'GET' && action === 'files') return download(project, limits, caller, name, exchange);
    if (caller.isValidator) {
      if (method === 'POST' && action === 'question') return nextQuestion(project, caller, exchange);
      if (method === 'PUT' && action === 'verdict') return takeVerdict(project, caller, name, exchange);
      throw new HttpError(404, 'no such path');
    }
    if (method === 'POST' && action === 'upload' && !caller.batch) return upload(project, limits, caller, exchange);
    if (method === 'POST' && action === 'next' && caller.batch) return nextTask(project, caller, name, exchange);
    if (method === 'PUT' && action === 'output' && caller.batch) return returnOutput(project, caller, name, exchange);
    if (method === 'PUT' && action === 'error' && caller.batch) return returnError(project, caller, name, exchange);
    if (method === 'PUT' && action === 'progress' && caller.batch) return takeProgress(project, caller, name, exchange);
    throw new HttpError(404, 'no such path');
  }

  return (request, response) => {
    const exchange = { request, response };
    route(exchange).catch((error: unknown) => {
      if (response.headersSent || response.closed || request.errored) response.destroy();
      else if (error instanceof HttpError) send(exchange, error.status, `${error.message}\n`);
      else if (error instanceof MalformedXmlError) send(exchange, 400, `${error.message}\n`);
      else {
        log.error({ err: error }, "failed to serve a volunteer's request");
        send(exchange, 500, 'internal error\n');
      }
    });
  };
}
