/** What a request's method means on its path, or why it means nothing: the router of resource paths. */
export type Route =
  | 'get'
  | 'list'
  | 'watch'
  | 'create'
  | 'update'
  | 'patch'
  | 'delete'
  | 'deletecollection'
  | 'not-found'
  | 'not-allowed';
