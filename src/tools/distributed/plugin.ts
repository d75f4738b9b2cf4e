/** The commands and benchmarks of the distributed layer. */
import type { ToolPlugin } from '../cli/plugin.ts'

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
  commands: async () => (await import('./cli/commands.ts')).DISTRIBUTED_COMMANDS,
  dryRun: async config => (await import('./cli/node/dry-run.ts')).dryRun(config),
  statusText: async status => (await import('./cli/node/status-text.ts')).statusText(status),
  moduleChecks: async exported => (await import('./cli/module/machine-checks.ts')).machineChecks(exported),
  doctor: async invocation => (await import('./cli/node/open-ports.ts')).openPorts(invocation),
}
