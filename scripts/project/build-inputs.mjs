// The files of dist/ that have a path of their own, each named as its source under src/, without the ending. They share all other
// code, which lies in dist/chunks. A file that is started or imported by its path has to be listed here.

import { readFileSync } from 'node:fs'

/** Programs of processes and threads. Loading one starts it, so none shares a file with other code. */
export const PROGRAMS = [
  'bench/end',
  'bench/names-end',
  'bench/node-probe',
  'bench/processors-app',
  'bench/rpcbind-end',
  'bench/store-end',
  'bench/tls-end',
  'cli/main',
  'cli/module/trial-import-thread',
  'cli/run-process',
  'cli/run/socks-connect',
  'course/check-process',
  'host/program-guard',
  'ipc/program/preload',
  'ipc/program/relay',
  'node/guard/main',
  'node/processors/thread',
  'service/mapreduce/thread',
  'view/kernel-probe',
]

/** Commands and programs that start often, or by the hundred. They load hardly any code that they do not use. */
export const URGENT = [
  'cli/job/job',
  'cli/kv/kv',
  'cli/lab/lab-down',
  'cli/lab/lab-fault',
  'cli/lab/lab-look',
  'cli/lab/lab-up',
  'cli/node/node-run',
  'cli/node/node-status',
  'cli/node/ping',
  'cli/run-process',
  'ipc/program/preload',
]

/** Hooks that Node loads in the thread of its module loader. */
const HOOKS = ['course/exercise-hooks', 'node/own-package', 'node/typescript-hooks', 'trust/signatures/hooks']

/** Modules that the checks in docs/course import. */
const FOR_THE_COURSE = [
  'course/scratch-node',
  'service/centre/client/command',
  'service/centre/client/link',
  'service/centre/protocol/settings',
  'store/client/group',
  'store/device/port',
  'store/device/rule',
  'store/device/witness-types',
  'store/raft/raft-types',
  'trust/signatures/claims',
  'trust/signatures/minisign',
]

/** Modules that scripts and the programs of tests import. */
const FOR_THE_PROJECT = [
  'base/prng',
  'bench/calls',
  'bench/documents',
  'cli/commands',
  'cli/exit-codes',
  'host/namespace',
  'host/shim',
  'lab/inproc-lab',
  'lab/lab-directory',
  'lab/lab-file',
  'lab/reconfigure',
  'lab/up',
  'node/module-loader',
  'node/program-environment',
  'service/nfs/server',
  'sim/campaign/clients',
  'sim/campaign/judge',
  'sim/checkers/index',
  'sim/lab',
  'socket/dgram',
  'store/server/server',
  'timeline/timeline',
  'transport/trust',
  'trust/certificates/revocation-list',
  'trust/signatures/secret-key',
  'trust/signatures/signed-files',
  'view/page-node',
  'view/recording-file',
  'view/sim-feed',
]

/** @param {string} root of the package, ending in a slash @returns {string[]} */
export function buildInputs(root) {
  const { exports: entries } = JSON.parse(readFileSync(`${root}package.json`, 'utf8'))
  const exported = Object.values(entries).flatMap(
    entry => /^\.\/dist\/(.*)\.js$/.exec(entry.default)?.[1] ?? [],
  )
  return [...exported, ...PROGRAMS, ...HOOKS, ...FOR_THE_COURSE, ...FOR_THE_PROJECT]
}
