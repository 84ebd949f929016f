// The container driver prints these on the host, which must not load the store's native module.

export const UNENCRYPTED_NOTE =
  "The file contains the cluster's CA keys and Secrets: keep it private, or encrypt it with --recipient.";
export const ENCRYPTED_NOTE = 'The backup is encrypted. Keep its key off this machine: a restore needs it.';
