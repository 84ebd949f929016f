import type { Command } from 'commander';
import { subcommand } from './flags.ts';

export const addCopyVolumes = (compose: Command): Command =>
  subcommand(compose, 'copy-volumes')
    .description("Copy the project's volumes from Docker or Podman into the cluster")
    .argument('[volume...]', 'Only these volumes, by their keys in the file');
