import { type ApiError, errors } from '../../../kube/api/machinery/errors.ts';
import type { Tenant } from '../../../lib/memory/memory-budget.ts';

export const shareExceeded = ({ name }: Tenant): ApiError =>
  errors.tooManyRequests(
    `the requests of ${name} exceed their share of the server's memory; send fewer at once, or try again later`,
    1,
  );
