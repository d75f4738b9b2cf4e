/** The headings under which the help and the manual list the commands. */
import type { CommandSpec } from './command.ts'

export interface Topic {
  readonly title: string
  /** First words of its commands. Each word belongs to one topic. */
  readonly words: readonly string[]
  /** Command lines to begin with, for the short help. Only the three main uses have them. */
  readonly start?: string
}

export const TOPICS: readonly Topic[] = [
  {
    title: 'Nodes in namespaces',
    words: ['lab', 'node', 'view', 'doctor'],
    start: 'putnext lab new office; sudo putnext lab up office.yaml',
  },
  {
    title: 'Copy avoidance',
    words: ['bench', 'copies'],
    start: 'putnext bench copies --quick --inproc',
  },
  {
    title: 'Your own modules',
    words: ['module', 'plumb', 'capture', 'inject'],
    start: 'putnext module new hop; putnext module check hop/hop.mjs',
  },
  { title: 'Network tools', words: ['ping', 'nc', 'curl', 'serve', 'iperf', 'run', 'socks', 'filter', 'wg'] },
  { title: 'RPC and services', words: ['rpc', 'rpcgen', 'name', 'service', 'farm', 'fs'] },
  { title: 'Replicated stores', words: ['kv', 'cluster', 'lease', 'txn', 'journal'] },
  { title: 'Batch jobs', words: ['job', 'mapreduce', 'mapreduce-filter'] },
  { title: 'Security', words: ['ca', 'tls', 'login', 'whoami', 'logout', 'user', 'group', 'audit'] },
  { title: 'Fleet management', words: ['centre', 'config', 'upgrade', 'boot', 'console'] },
  { title: 'Simulation, teaching', words: ['sim', 'tcp', 'election', 'course'] },
  { title: 'Shell', words: ['completion'] },
]

/** The command that is this word, or all that begin with it. */
export const commandsOf = (word: string, commands: readonly CommandSpec[]): CommandSpec[] =>
  commands.filter(({ name }) => name.split(' ')[0] === word)
