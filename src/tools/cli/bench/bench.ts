/** `putnext bench`: runs a measurement and prints its report. */

import { setImmediate as nextTurn } from 'node:timers/promises'
import { runInNewUserNamespace } from '../../../lab/netns/privileges.ts'
import type { Features } from '../../../node/features.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { checkWritable, replaceFile } from '../../../stack/host/file/write-file.ts'
import { copiesText } from '../../bench/report/copies-text.ts'
import { runOf } from '../../bench/report/run.ts'
import { type BenchReport, isCopies } from '../../bench/report/saved.ts'
import { formatRun } from '../../bench/report/tables.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { EXIT_CHECK_FAILED, EXIT_DONE, UsageError } from '../exit-codes.ts'

const DECIDE_SECONDS = 60
const NUMBERS = ['rounds', 'seconds', 'bytes', 'window', 'pings'] as const

/** Options of all measurements; each uses those that its command declares. */
interface BenchOptions extends Readonly<Partial<Record<(typeof NUMBERS)[number], number>>> {
  readonly family: 4 | 6
  readonly inproc: boolean
  readonly quick: boolean
  readonly decideSeconds: number
  readonly only?: readonly string[]
  /** For `bench copies` only. */
  readonly arms: readonly string[]
  readonly extraCopy: boolean
  readonly module?: string
  readonly moduleOptions?: Readonly<Record<string, unknown>>
  readonly signal: AbortSignal
  readonly onProgress: (text: string) => void
}

/** Loads the code of a benchmark. */
export type Measure = (features: Features) => Promise<{
  run(options: BenchOptions): Promise<BenchReport>
  /** Whether the command must run again in a user namespace to get its devices. */
  needsUserNamespace?(): boolean
  isDeviceless?(module: string, options: unknown): Promise<boolean>
}>

/** Resolves the module file's path. Also loads the file, so that a mistake is reported before anything is measured. */
async function resolveUserModule(name: string | undefined): Promise<string | null> {
  if (name === undefined) return null
  const { loadModuleFile } = await import('../../../node/modules/module-loader.ts')
  await loadModuleFile(name)
  const { findModuleFile } = await import('../../../node/modules/module-path.ts')
  return findModuleFile(name, '.')
}

export const bench =
  (load: Measure): CommandRun =>
  async context => {
    try {
      return await measure(load)(context)
    } catch (error) {
      const { signal, out } = context
      // Ctrl-C also ends the programs that a benchmark runs. The signal's handler may run a whole turn later.
      await nextTurn()
      await nextTurn()
      if (!signal.aborted) throw error
      if (error instanceof StackError) out.warn(error.message)
      throw signal.reason
    }
  }

const measure =
  (load: Measure) =>
  async ({ args, out, signal, host }: Invocation): Promise<number> => {
    // Report progress first, because loading the code alone takes seconds on a busy machine.
    out.progress('preparing the measurement')
    const { run, needsUserNamespace, isDeviceless } = await load(await host.features())
    const file = args.string('output')
    const pages = file === undefined ? null : await import('./bench-report.ts')
    if (pages) checkWritable(file!)
    const only = args.list('SCENARIO')
    const module = await resolveUserModule(args.string('module'))
    const words = args.list('KEY=VALUE')
    if (words.length > 0 && module === null)
      throw new UsageError(
        'settings apply to a module, but no module was given',
        'add --module FILE; each file of an arm needs its own --arm',
      )
    const { options: moduleOptions } =
      words.length === 0 ? {} : (await import('../plumb/plumb.ts')).parseOptions(words)
    if (
      !args.flag('inproc') &&
      needsUserNamespace?.() &&
      !(module && (await isDeviceless?.(module, moduleOptions)))
    ) {
      out.progressDone()
      out.handOver()
      return runInNewUserNamespace(signal)
    }
    const report = await run({
      ...Object.fromEntries(
        NUMBERS.flatMap(name => {
          const value = args.number(name)
          return value === undefined ? [] : [[name, value]]
        }),
      ),
      family: args.flag('ipv6') ? 6 : 4,
      inproc: args.flag('inproc'),
      quick: args.flag('quick'),
      decideSeconds:
        args.number('decide') ?? (args.flag('quick') || args.number('rounds') ? 0 : DECIDE_SECONDS),
      ...(only.length === 0 ? {} : { only }),
      extraCopy: args.flag('extra-copy'),
      arms: args.strings('arm'),
      ...(module === null ? {} : { module }),
      ...(moduleOptions === undefined ? {} : { moduleOptions }),
      signal,
      onProgress: text => out.progress(text),
    })
    // The signal has stopped the measured processes, so the last figures may be wrong.
    signal.throwIfAborted()
    if (isCopies(report) && pages !== null) replaceFile(file!, await pages.renderCopiesPage(report))
    out.progressDone()
    out.report(report, () =>
      isCopies(report) ? copiesText(report, out.columns) : formatRun(runOf(report), out.columns),
    )
    for (const warning of report.warnings) out.warn(warning)
    for (const { name, seconds } of 'scenarios' in report ? report.scenarios : [])
      if (seconds !== undefined && seconds !== (args.number('seconds') ?? seconds))
        out.warn(`--seconds does not apply to ${name}, whose loads take ${seconds} s`)
    if (file !== undefined) out.note(`report: ${file}`)
    if (args.flag('check') && report.requirements.every(({ verdict }) => verdict === 'unclear'))
      out.warn(
        `--check checked nothing: no limit ${report.requirements.length === 0 ? 'applies to the variants that ran' : 'could be decided'}`,
      )
    const isShort = report.requirements.some(({ verdict }) => verdict === 'missed')
    return isShort && args.flag('check') ? EXIT_CHECK_FAILED : EXIT_DONE
  }
