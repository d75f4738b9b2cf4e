/** The core's commands, and the table that joins them with those of the features. It imports no command's code. */

import type { Features } from '../../node/features.ts'
import { BENCH_COMMANDS } from './bench/bench-commands.ts'
import { BENCH_REPORT_COMMANDS } from './bench/bench-report-commands.ts'
import type { CommandSpec } from './command.ts'
import { SHELLS, type Shell } from './completion.ts'
import { DOCTOR_COMMANDS } from './doctor/doctor-commands.ts'
import { EXEC_COMMAND } from './exec/exec-commands.ts'
import { UsageError } from './exit-codes.ts'
import { FILTER_COMMANDS } from './filter/filter-commands.ts'
import { LAB_COMMANDS } from './lab/lab-commands.ts'
import { MODULE_COMMANDS } from './module/module-commands.ts'
import { NODE_COMMANDS } from './node/node-commands.ts'
import type { CliProgram } from './program.ts'
import { ROUTE_COMMAND } from './route/route-commands.ts'
import { RUN_COMMANDS } from './run/run-commands.ts'
import { TCP_COMMANDS } from './tcp/tcp-commands.ts'
import { toolHooks } from './tool-hooks.ts'
import { allTopics } from './topics.ts'
import { TRAFFIC_COMMANDS } from './traffic/traffic-commands.ts'
import { VIEW_COMMANDS } from './view/view-commands.ts'
import { WG_COMMANDS } from './wg/wg-commands.ts'

const completion: CommandSpec = {
  name: 'completion',
  summary: 'print a completion script for a shell',
  arguments: [
    { name: 'SHELL', summary: `name of the shell: ${SHELLS.join(', ')}`, values: async () => SHELLS },
  ],
  examples: [
    {
      command: 'completion bash > /etc/bash_completion.d/putnext',
      text: 'Install bash completion for all users',
    },
    {
      command: 'completion fish > ~/.config/fish/completions/putnext.fish',
      text: 'Install fish completion for the current user',
    },
  ],
  load: async () => {
    const { completionScript } = await import('./completion.ts')
    return async ({ args, out }) => {
      const shell = args.required('SHELL')
      if (!SHELLS.includes(shell as Shell))
        throw new UsageError(`no completion for "${shell}"`, `known: ${SHELLS.join(', ')}`)
      const script = completionScript(shell as Shell)
      out.report({ shell, script }, script.trimEnd())
    }
  },
}

/** The completion scripts call it at each Tab. */
const complete: CommandSpec = {
  name: 'complete',
  isInternal: true,
  summary: 'list the completions of the last word of a command line',
  passThrough: 'WORD...',
  examples: [
    { command: 'complete -- lab up --mode in', text: 'Complete the value of --mode, which prints inproc' },
  ],
  load:
    async () =>
    async (invocation): Promise<undefined> => {
      const { complete } = await import('./complete.ts')
      await complete(await loadAllCommands(await invocation.host.features()))(invocation)
    },
}

export const CORE_COMMANDS: readonly CommandSpec[] = [
  ...LAB_COMMANDS,
  ...VIEW_COMMANDS,
  ...NODE_COMMANDS,
  ...TRAFFIC_COMMANDS,
  ROUTE_COMMAND,
  ...FILTER_COMMANDS,
  EXEC_COMMAND,
  ...RUN_COMMANDS,
  ...WG_COMMANDS,
  ...MODULE_COMMANDS,
  ...TCP_COMMANDS,
  ...BENCH_COMMANDS,
  ...BENCH_REPORT_COMMANDS,
  ...DOCTOR_COMMANDS,
  completion,
  complete,
]

/** Loads the commands of all features too. */
export async function loadAllCommands(features: Features): Promise<Required<CliProgram>> {
  const all = [...CORE_COMMANDS]
  for (const feature of toolHooks(features))
    for (const command of (await feature.commands?.()) ?? []) {
      const at = all.findIndex(({ name }) => name === command.before)
      all.splice(at < 0 ? all.length : at, 0, command)
    }
  return {
    commands: all.filter(({ isInternal }) => !isInternal),
    groups: all.flatMap(({ name, groupSummary: summary }) =>
      summary === undefined ? [] : { name: name.split(' ')[0]!, summary },
    ),
    topics: allTopics(features),
    internal: all.filter(({ isInternal }) => isInternal),
  }
}
