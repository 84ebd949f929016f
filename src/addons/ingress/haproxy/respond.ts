const STATUS_TEXT: Readonly<Record<number, string>> = {
  400: 'Bad Request',
  401: 'Unauthorized',
  403: 'Forbidden',
  404: 'Not Found',
  411: 'Length Required',
  413: 'Content Too Large',
  421: 'Misdirected Request',
  429: 'Too Many Requests',
  500: 'Internal Server Error',
  503: 'Service Unavailable',
  504: 'Gateway Timeout',
};

export function respond(status: number, phase = 'http-request'): string {
  const text = STATUS_TEXT[status];
  return `${phase} return status ${status}${text ? ` content-type text/plain string "${status} ${text}\\n"` : ''}`;
}
