/** The commands and benchmarks of the distributed layer. */
import type { ToolPlugin } from '../../../tools/cli/plugin.ts'

export const distributedTools: ToolPlugin = {
  name: 'distributed tools',
  topics: [
    { title: 'RPC and services', words: ['rpc', 'rpcgen', 'name', 'service', 'farm', 'fs'] },
    { title: 'Replicated stores', words: ['kv', 'cluster', 'lease', 'txn', 'journal'] },
    { title: 'Batch jobs', words: ['job', 'mapreduce', 'mapreduce-filter'] },
    { title: 'Security', words: ['ca', 'tls', 'login', 'whoami', 'logout', 'user', 'group', 'audit'] },
    { title: 'Fleet management', words: ['centre', 'config', 'upgrade', 'boot', 'console'] },
    { title: 'Simulation and teaching', words: ['election', 'course'] },
  ],
  commands: async () => (await import('./commands.ts')).DISTRIBUTED_COMMANDS,
  dryRun: async config => (await import('./node/dry-run.ts')).dryRun(config),
  statusText: async status => (await import('./node/status-text.ts')).statusText(status),
  moduleChecks: async exported =>
    (await import('../../state-machine/cli/machine-checks.ts')).machineChecks(exported),
  doctor: async invocation => (await import('./node/open-ports.ts')).openPorts(invocation),
}
