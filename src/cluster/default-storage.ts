export { ensureDefaultStorageClass } from '../controllers/localpath/default-class.ts';
