/** The headings under which the help and the manual list the commands. Each names a job. */

import type { Features } from '../../node/features.ts'
import type { CommandSpec, Topic } from './command.ts'
import type { Row } from './text-layout.ts'
import { toolHooks } from './tool-hooks.ts'

/** In the order of the help. Features add their words to these topics, or bring their own. */
export const CORE_TOPICS: readonly Topic[] = [
  { title: 'Build a network', words: ['lab', 'node'] },
  { title: 'Run your programs on a network', words: ['exec', 'run', 'socks'] },
  { title: 'Send test traffic', words: ['ping', 'nc', 'curl', 'serve', 'iperf', 'inject'] },
  { title: 'Watch a network', words: ['view', 'capture', 'connections'] },
  { title: 'Route, filter and tunnel', words: ['route', 'filter', 'wg'] },
  { title: 'Write a protocol module', words: ['module', 'plumb'] },
  { title: 'Test in virtual time', words: ['sim', 'tcp'] },
  { title: 'Measure speed and copies', words: ['copies', 'bench'] },
  ...[
    'Call and offer services',
    'Keep data in a replicated store',
    'Run batch jobs',
    'Control access',
    'Manage a fleet',
    'Learn and teach',
  ].map(title => ({ title, words: [] })),
  { title: 'Set up this machine', words: ['doctor', 'completion'] },
]

/** The commands with similar names, and how they differ. */
export const WAYS_TO_RUN: { readonly title: string; readonly rows: readonly Row[] } = {
  title: 'Choose between exec and run',
  rows: [
    ['exec -- PROGRAM', 'runs any Linux program behind a private link to the real network. It needs no lab'],
    ['lab exec NODE -- PROGRAM', "runs any Linux program on a node of a running lab, with Linux's TCP"],
    ['run NODE -- PROGRAM', "runs a Node.js program on a running node, with Putnext's TCP"],
    ['lab up FILE', 'starts the nodes and links of a lab file'],
    ['node run FILE', 'starts the one node of a node file'],
    ['sim run FILE', 'tests a lab file in virtual time, with random faults for each seed'],
  ],
}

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
