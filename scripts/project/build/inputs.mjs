// The files of dist/ that have a path of their own, without the ending, each with its source. They share all other code, which
// lies in dist/chunks. A file that is started or imported by its path has to be listed here, and keeps that path when its source moves.

import { existsSync, readFileSync } from 'node:fs'

/** Programs of processes and threads. Loading one starts it, so none shares a file with other code. */
export const PROGRAMS = {
  'bench/end': 'src/entry/bench-end.ts',
  'bench/names-end': 'src/features/naming/bench/names-end.ts',
  'bench/node-probe': 'src/tools/bench/harness/node-probe.ts',
  'bench/processors-app': 'src/tools/bench/processors/processors-app.ts',
  'bench/rpc-end': 'src/features/rpc/bench/rpc-end.ts',
  'bench/rpcbind-end': 'src/features/nfs/bench/rpcbind-end.ts',
  'bench/store-end': 'src/features/store/bench/store-end.ts',
  'bench/tls-end': 'src/features/trust/bench/tls-end.ts',
  'cli/main': 'src/entry/main.ts',
  'cli/module/trial-import-thread': 'src/entry/trial-import-thread.ts',
  'cli/run-process': 'src/entry/run-process.ts',
  'cli/run/socks-connect': 'src/tools/cli/run/socks-connect.ts',
  'cli/start': 'src/entry/start/start.ts',
  'course/check-process': 'src/features/lecture/cli/course/check-process.ts',
  'host/program-guard': 'src/stack/host/process/program-guard.ts',
  'ipc/program/preload': 'src/stack/ipc/program/preload.ts',
  'ipc/program/relay': 'src/stack/ipc/program/relay.ts',
  'lab/forward': 'src/entry/lab-forward.ts',
  'lab/port-proxy': 'src/lab/netns/hosts/port-proxy.ts',
  'lab/agent': 'src/entry/agent.ts',
  'lab/owner': 'src/entry/lab-owner.ts',
  'lab/launcher': 'src/entry/launcher.ts',
  'lab/cable': 'src/entry/cable.ts',
  'lab/kernel-flows': 'src/lab/netns/flows/main.ts',
  'lab/relay': 'src/entry/relay.ts',
  'lab/router': 'src/entry/router.ts',
  'lab/shared': 'src/entry/shared-process.ts',
  'lab/uplink': 'src/entry/uplink.ts',
  'node/guard/main': 'src/node/guard/main.ts',
  'node/inspector-thread': 'src/node/control/inspector-thread.ts',
  'node/processors/thread': 'src/entry/processor.ts',
  'service/mapreduce/thread': 'src/features/cluster/service/mapreduce/host/thread.ts',
  'sweep/sim-thread': 'src/entry/sim-thread.ts',
  'view/kernel-probe': 'src/tools/view/kernel-probe.ts',
}

/** Programs that start from the compile cache, as the command does. Each file only starts another, which ends in `.run.js`. */
export const CACHED_PROGRAMS = [
  'lab/agent',
  'lab/cable',
  'lab/forward',
  'lab/owner',
  'lab/kernel-flows',
  'lab/launcher',
  'lab/relay',
  'lab/router',
  'lab/shared',
  'lab/uplink',
  'node/guard/main',
  'view/kernel-probe',
]

/**
 * Loading these changes the process, waits for other modules, or works only in a certain thread. Like packages and programs, they
 * are never loaded without need. Any other module may be: it must only define things.
 */
export const WITH_EFFECTS = [
  'src/entry/commands.ts',
  'src/node/process/thread.ts',
  'src/stack/host/shared-clock.ts',
  'src/stack/host/testing/requirements.ts',
  'src/stack/ipc/program/replies.ts',
]

/** Commands and programs that start often, or by the hundred. They load hardly any code that they do not use. */
export const URGENT = [
  'src/entry/features.ts',
  'src/tools/cli/help.ts',
  'src/features/cluster/cli/job/job.ts',
  'src/features/store/cli/kv/kv.ts',
  'src/features/store/cli/commands.ts',
  'src/features/cluster/cli/commands.ts',
  'src/tools/cli/core-commands.ts',
  'src/tools/cli/exec/exec-commands.ts',
  'src/tools/cli/exec/exec.ts',
  'src/tools/cli/lab/lab-commands.ts',
  'src/tools/cli/lab/lab-down.ts',
  'src/tools/cli/lab/lab-exec.ts',
  'src/tools/cli/lab/lab-fault.ts',
  'src/tools/cli/lab/lab-status.ts',
  'src/tools/cli/lab/lab-up.ts',
  'src/tools/cli/node/node-commands.ts',
  'src/tools/cli/node/node-run.ts',
  'src/tools/cli/node/node-status.ts',
  'src/tools/cli/node/ping.ts',
  'src/tools/cli/node/try-start.ts',
  'src/entry/run-process.ts',
  'src/entry/simulate.ts',
  'src/stack/ipc/program/preload.ts',
]

const NODE_RUN = [
  'src/entry/run-process.ts',
  'src/entry/features.ts',
  'src/tools/cli/node/node-run.ts',
  'src/stack/host/process/process-log.ts',
  'src/node/guard/node-guard.ts',
]

const EXEC_RUN = [
  'src/entry/run-process.ts',
  'src/tools/cli/exec/exec-commands.ts',
  'src/tools/cli/exec/exec.ts',
  'src/node/gateway/loopback/loopback-ports.ts',
  'src/tools/cli/exec/exec-node.ts',
]

/**
 * All that a command imports on its way to a node with a device: one of a lab, one with a hand-written file, one with a user's
 * module, and that of `exec`, without and with faults.
 * `scripts/measure/time-start` shows what an `import()` costs that is missing here.
 */
export const URGENT_RUNS = [
  [
    ...NODE_RUN,
    'src/node/dns/queries.ts',
    'src/node/links/above/above-link.ts',
    'src/stack/driver/bundles.ts',
  ],
  [...NODE_RUN, 'src/node/config/config.ts'],
  [
    ...NODE_RUN,
    'src/node/modules/module-loader.ts',
    'src/stack/host/process/stall-monitor.ts',
    'src/node/modules/reload.ts',
    'src/node/modules/drain-wait.ts',
    'src/stack/packet/index.ts',
  ],
  EXEC_RUN,
  [
    ...EXEC_RUN,
    'src/node/gateway/faults/fault-options.ts',
    'src/stack/module/impair/link-timing.ts',
    'src/node/loop/rate-watch.ts',
  ],
]

/** Modules that the checks in docs/course import. */
const FOR_THE_COURSE = {
  'course/scratch-node': 'src/entry/scratch-node.ts',
  'service/centre/client/command': 'src/features/centre/service/client/command.ts',
  'service/centre/client/link': 'src/features/centre/service/client/link.ts',
  'service/centre/protocol/settings': 'src/features/centre/service/protocol/settings.ts',
  'store/client/group': 'src/distributed/store/client/group.ts',
  'store/device/port': 'src/distributed/store/device/port.ts',
  'store/device/rule': 'src/distributed/store/device/rule.ts',
  'store/device/witness-types': 'src/distributed/store/device/witness-types.ts',
  'store/raft/raft-types': 'src/distributed/store/raft/raft-types.ts',
  'trust/signatures/claims': 'src/distributed/trust/signatures/claims.ts',
  'trust/signatures/minisign': 'src/distributed/trust/signatures/minisign.ts',
}

/** Modules that scripts and the programs of tests import. */
const FOR_THE_PROJECT = {
  features: 'src/entry/features.ts',
  'base/prng': 'src/stack/base/prng.ts',
  'bench/calls': 'src/tools/bench/http/calls.ts',
  'bench/documents': 'src/tools/bench/documents.ts',
  'checks/replace': 'src/stack/checks/replace.ts',
  'cli/commands': 'src/entry/commands.ts',
  'cli/exit-codes': 'src/tools/cli/exit-codes.ts',
  'host/namespace': 'src/stack/host/namespace.ts',
  'host/shim': 'src/stack/host/shim.ts',
  'lab/inproc-lab': 'src/lab/inproc/inproc-lab.ts',
  'lab/lab-directory': 'src/lab/state/lab-directory.ts',
  'lab/lab-file': 'src/lab/file/lab-file.ts',
  'lab/reconfigure': 'src/lab/netns/reconfigure.ts',
  'lab/relay-client': 'src/lab/netns/relay.ts',
  'lab/remove': 'src/lab/netns/remove.ts',
  'lab/up': 'src/lab/netns/up.ts',
  'node/module-loader': 'src/node/modules/module-loader.ts',
  'node/shared-nodes': 'src/node/process/shared-nodes.ts',
  'node/program-environment': 'src/node/running/program-environment.ts',
  'service/nfs/server': 'src/features/nfs/service/server.ts',
  'sim/campaign/clients': 'src/features/store/lab/campaign/clients.ts',
  'sim/campaign/judge': 'src/features/store/lab/campaign/judge.ts',
  'sim/checkers/recorder': 'src/distributed/campaign/recorder.ts',
  'sim/lab': 'src/lab/sim/lab.ts',
  'socket/dgram': 'src/stack/socket/dgram/dgram.ts',
  'store/server/server': 'src/distributed/store/server/server.ts',
  'transport/trust': 'src/stack/transport/trust.ts',
  'trust/certificates/revocation-list': 'src/distributed/trust/certificates/revocation-list.ts',
  'trust/signatures/secret-key': 'src/distributed/trust/signatures/secret-key.ts',
  'trust/signatures/signed-files': 'src/distributed/trust/signatures/signed-files.ts',
  'view/sim-feed': 'src/tools/view/sim-feed.ts',
}

/**
 * The declarations in dist/ lie as their sources do, so `types` names the source of an entry point.
 * @param {string} root of the package, ending in a slash
 * @returns {Record<string, string>} the source of each file
 */
export function buildInputs(root) {
  const { exports: entries } = JSON.parse(readFileSync(`${root}package.json`, 'utf8'))
  const exported = Object.values(entries)
    .filter(entry => entry.types !== undefined)
    .map(entry => [
      entry.default.replace(/^\.\/dist\/(.*)\.js$/, '$1'),
      entry.types.replace(/^\.\/dist\/(.*)\.d\.ts$/, 'src/$1.ts'),
    ])
  const all = {
    ...Object.fromEntries(exported),
    ...PROGRAMS,
    ...FOR_THE_COURSE,
    ...FOR_THE_PROJECT,
  }
  if (existsSync(`${root}src/distributed`)) return all
  return Object.fromEntries(
    Object.entries(all).filter(([, source]) => !/\/(distributed|features)\//.test(source)),
  )
}
