/** The headings under which the help and the manual list the commands. */

import type { Features } from '../../node/features.ts'
import type { CommandSpec, Topic } from './command.ts'
import { toolHooks } from './tool-hooks.ts'

/** In the order of the help. Features add their words to these topics, or bring their own. */
export const CORE_TOPICS: readonly Topic[] = [
  {
    title: 'Labs and nodes',
    words: ['lab', 'node', 'exec', 'route', 'connections', 'view', 'doctor'],
  },
  {
    title: 'Benchmarks and copy avoidance',
    words: ['bench', 'copies'],
  },
  {
    title: 'Modules and packet capture',
    words: ['module', 'plumb', 'capture', 'inject'],
  },
  {
    title: 'Network tools',
    words: ['ping', 'nc', 'curl', 'serve', 'iperf', 'run', 'socks', 'filter', 'wg'],
  },
  ...['RPC and services', 'Replicated stores', 'Batch jobs', 'Security', 'Fleet management'].map(title => ({
    title,
    words: [],
  })),
  { title: 'Simulation and teaching', words: ['sim', 'tcp'] },
  { title: 'Shell', words: ['completion'] },
]

export function allTopics(features: Features): Topic[] {
  const topics = new Map(CORE_TOPICS.map(({ title, words }) => [title, [...words]]))
  for (const feature of toolHooks(features))
    for (const [title, words] of Object.entries(feature.topics ?? {}))
      topics.getOrInsert(title, []).push(...words)
  return [...topics].flatMap(([title, words]) => (words.length > 0 ? { title, words } : []))
}

/** The command that is this word, or all that begin with it. */
export const commandsOf = (word: string, commands: readonly CommandSpec[]): CommandSpec[] =>
  commands.filter(({ name }) => name.split(' ')[0] === word)
