/** Decisions about one upgrade. Unlike the settings, they are not stored. */
export interface UpgradeFlags {
  readonly skipBackup?: boolean;
  readonly allowDowngrade?: boolean;
  /** Also restart the processes that have a systemd unit and run outside it. */
  readonly moveToSystemd?: boolean;
}
