/** `putnext module check`: the compliance suite on a module file. */

import { readFileSync } from 'node:fs'
import { runInNewContext } from 'node:vm'
import { congestionCompliance } from '../../../lab/sim/share/compliance.ts'
import { type LinkComplianceOptions, linkCompliance } from '../../../lab/sim/testing/link-compliance.ts'
import type { AnyProtocol } from '../../../lab/sim/testing/protocol-bench.ts'
import { protocolCompliance } from '../../../lab/sim/testing/protocol-compliance.ts'
import { queueCompliance } from '../../../lab/sim/testing/queue-compliance.ts'
import { transportCompliance } from '../../../lab/sim/testing/transport-compliance.ts'
import type { Features } from '../../../node/features.ts'
import { incompleteModules } from '../../../node/modules/load-errors.ts'
import {
  controlsOf,
  importFile,
  loadModuleFile,
  modulesOf,
  queuesOf,
} from '../../../node/modules/module-loader.ts'
import { directiveProblem } from '../../../node/modules/shared-directive.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { misuseErrors } from '../../../stack/base/module-options.ts'
import { withOptions } from '../../../stack/base/named-options.ts'
import { didYouMean } from '../../../stack/base/text/did-you-mean.ts'
import { jsonProblem, parseJson } from '../../../stack/base/text/json.ts'
import { seconds } from '../../../stack/base/time.ts'
import { exportsOfKind, kindOf } from '../../../stack/checks/declaration.ts'
import type { KindName } from '../../../stack/checks/kinds.ts'
import { type ComplianceCase, moduleCompliance } from '../../../stack/checks/testing/compliance.ts'
import type { ComplianceOptions } from '../../../stack/checks/testing/compliance-bench.ts'
import { connectionRules } from '../../../stack/checks/testing/compliance-connection.ts'
import { ModuleMistake, ModuleOpenError } from '../../../stack/checks/testing/compliance-error.ts'
import { packetRules } from '../../../stack/checks/testing/compliance-packets.ts'
import { monitorStalls } from '../../../stack/host/process/own-process.ts'
import type { CustomTransport } from '../../../stack/inet/custom/define.ts'
import type { AnyDiscipline } from '../../../stack/module/impair/discipline.ts'
import type { AnyDriver, AnyModule } from '../../../stack/streams/module.ts'
import type { CongestionControl } from '../../../stack/transport/congestion/control.ts'
import { parseControlOptions } from '../../../stack/transport/congestion/controls.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { EXIT_CHECK_FAILED, EXIT_DONE, UsageError } from '../exit-codes.ts'
import { type SeededCheck, toolHooks } from '../tool-hooks.ts'
import { type CaseResult, passedText, printResults } from './check-report.ts'
import { hostClockWarnings } from './host-clock.ts'
import { trialImport } from './trial-import.ts'

/** The keys allowed in "compliance". */
const COMPLIANCE_KEYS: readonly string[] = [
  'open',
  'bad',
  'message',
  'transparent',
  'patience',
  'peer',
  'addresses',
  'ports',
  'source',
  'lower',
  'ethernet',
  'ends',
  'foreign',
  'ignored',
  'protocols',
] satisfies (keyof (ComplianceOptions & LinkComplianceOptions))[]

/** Allowances that a module may lack. A rule that holds with one of them gets its hint; the narrower one comes first. */
const ALLOWANCES: readonly (readonly [ComplianceOptions, string])[] = [
  [
    { patience: seconds(10) },
    'if the module delays messages on purpose, give the longest delay in µs: export const compliance = { patience: 50_000 }',
  ],
  [
    { transparent: false },
    'if the module changes, joins or drops messages on purpose, add: export const compliance = { transparent: false }',
  ],
]

const OPTIONS_HINT =
  'if the module needs options, give --options JSON, or add: export const compliance = { open: { ... } }'

const mayLackOptions = (error: unknown, { open }: ComplianceOptions): boolean =>
  error instanceof ModuleOpenError && open === undefined && !misuseErrors.has(error.cause as Error)

/** Default timeout per rule, in ms. Most rules take a few milliseconds. */
const RULE_MS = 10_000
/** The same for rules that simulate whole transfers or outages, which take up to a second. */
const TRANSFER_RULE_MS = 60_000
/** Minimum timeout in ms for importing the file and its dependencies. */
const IMPORT_MS_MIN = 3_000

/** @throws StackError `ERR_BAD_CONFIG` if the import of the file does not end */
export const tryImport = ({ args, signal }: Invocation, file: string): Promise<void> =>
  trialImport(file, Math.max(IMPORT_MS_MIN, args.number('timeout') ?? RULE_MS), signal)

/** The rules for one export, and what is known about their failures. */
interface Suite {
  readonly rules: readonly ComplianceCase[]
  /** Advice for a broken rule; '' if there is none. */
  readonly hintFor?: (rule: ComplianceCase, error: unknown, timeoutMs: number) => string
  readonly defaultTimeoutMs: number
}

/** @param share - the options that belong to a queue or a control */
type SuiteMaker = (value: never, options: ComplianceOptions, share: (one: HasOptions) => object) => Suite

const SUITES: Partial<Record<KindName, SuiteMaker>> = {
  plain: (info, options) => moduleSuite(info, options, RULE_MS),
  packet: (info, options) => moduleSuite(info, options, RULE_MS),
  connection: (info, options) => moduleSuite(info, options, TRANSFER_RULE_MS),
  driver: (info: AnyDriver, options) => ({
    rules: linkCompliance(info, options),
    hintFor: (_rule, error) => (mayLackOptions(error, options) ? OPTIONS_HINT : ''),
    defaultTimeoutMs: info.isTunnel ? TRANSFER_RULE_MS : RULE_MS,
  }),
  protocol: (one: AnyProtocol, options) => ({
    rules: protocolCompliance(one, 'options' in one.definition ? options : {}),
    hintFor: (_rule, error) =>
      error instanceof ModuleOpenError && options.open === undefined ? OPTIONS_HINT : '',
    defaultTimeoutMs: TRANSFER_RULE_MS,
  }),
  transport: (one: CustomTransport, options) => ({
    rules: transportCompliance(one, 'options' in one.definition ? options : {}),
    defaultTimeoutMs: TRANSFER_RULE_MS,
  }),
  congestion: (control: CongestionControl, _options, share) => ({
    rules: congestionCompliance({ control, options: share(control) }),
    defaultTimeoutMs: TRANSFER_RULE_MS,
  }),
  queue: (one: AnyDiscipline, _options, share) => ({
    rules: queueCompliance(one, share(one)),
    defaultTimeoutMs: TRANSFER_RULE_MS,
  }),
}

/** The exports that a suite checks. */
const checkedExports = (exported: Readonly<Record<string, unknown>>): { name: string }[] =>
  [...modulesOf(exported), ...controlsOf(exported), ...queuesOf(exported)].filter(
    one => kindOf(one)! in SUITES,
  )

/** Whether a file exports anything that a suite checks. */
export const hasRules = (exported: Readonly<Record<string, unknown>>): boolean =>
  checkedExports(exported).length > 0

interface HasOptions {
  readonly options?: object
}

/** The given options of one queue or control: all but those that belong only to another export of its file. */
function optionsForExport(
  one: HasOptions,
  given: object,
  exported: Readonly<Record<string, unknown>>,
): object {
  const has = ({ options = {} }: HasOptions, key: string): boolean => Object.hasOwn(options, key)
  // A module does not declare its options, so any key may be one of them.
  const isTaken = (key: string): boolean =>
    modulesOf(exported).length > 0 ||
    [...controlsOf(exported), ...queuesOf(exported)].some(other => has(other, key))
  return Object.fromEntries(Object.entries(given).filter(([key]) => has(one, key) || !isTaken(key)))
}

/** Runs the suite on each module that a file exports, and prints the results. */
export function checkExports(
  invocation: Invocation,
  exported: Readonly<Record<string, unknown>>,
  source: string,
): CaseResult[] {
  const { args, out } = invocation
  const options = { source, ...complianceOptions(exported['compliance'], args.string('options')) }
  const protocols = exportsOfKind<AnyProtocol>('protocol', exported)
  if (protocols.length > 0) Object.assign(options, { protocols })
  options.addresses = args.strings('address').concat(options.addresses ?? [])
  options.ports = args
    .strings('port')
    .map(Number)
    .concat(options.ports ?? [])
  for (const key of Object.keys(options))
    if (!COMPLIANCE_KEYS.includes(key))
      out.warn(`"compliance" has no "${key}"; ${didYouMean(key, COMPLIANCE_KEYS)}`)
  for (const text of incompleteModules(exported)) out.warn(`not checked: ${text}`)
  const optionsFor = (one: HasOptions): object => optionsForExport(one, options.open ?? {}, exported)
  for (const control of controlsOf(exported))
    parseControlOptions(control, withOptions(control.name, optionsFor(control)), 'ERR_BAD_CONFIG')
  return checkedExports(exported).flatMap(one => {
    for (const text of hostClockWarnings(one)) out.warn(text)
    const suite = SUITES[kindOf(one)!]!(one as never, options, optionsFor)
    return checkRules(invocation, one.name, suite)
  })
}

/** The checks of the exports whose kinds belong to features. */
export const seededChecks = async (
  features: Features,
  exported: Readonly<Record<string, unknown>>,
): Promise<SeededCheck[]> =>
  (await Promise.all(toolHooks(features).map(feature => feature.moduleChecks?.(exported) ?? []))).flat()

async function checkFile(invocation: Invocation, file: string): Promise<CaseResult[]> {
  const { args } = invocation
  await monitorStalls()
  const { exported } = await importFile(file, process.cwd())
  const features = await invocation.host.features()
  const seeded = await seededChecks(features, exported)
  const refuseAny = (options: readonly string[], subject: string): void => {
    const given = options.find(name => [args.string(name) ?? []].flat().length > 0)
    if (given !== undefined)
      throw new UsageError(`--${given} is only for ${subject}, and ${file} exports none`)
  }
  if (seeded.length === 0) refuseAny(['seed', 'seeds'], 'state machines')
  const results: CaseResult[] = []
  if (seeded.length > 0 && !hasRules(exported)) refuseAny(['options', 'address', 'port'], 'modules')
  else {
    const { exported, version } = await loadModuleFile(file)
    results.push(...checkExports(invocation, exported, readFileSync(version.real, 'utf8')))
  }
  for (const check of seeded) results.push(...(await check(invocation, file)))
  return results
}

export const moduleCheck: CommandRun = async invocation => {
  const { args, out } = invocation
  const file = args.required('FILE')
  await tryImport(invocation, file)
  const results = await checkFile(invocation, file)
  const problem = directiveProblem(file)
  if (problem !== null) out.warn(problem)
  const broken = results.filter(({ ok }) => !ok).length
  const skipped = results.filter(one => one.skipped !== undefined).length
  out.report(
    { file, results, broken, skipped },
    broken === 0 ? passedText(results) : `${broken} of ${results.length} rules broken`,
  )
  return broken === 0 ? EXIT_DONE : EXIT_CHECK_FAILED
}

function moduleSuite(info: AnyModule, options: ComplianceOptions, usualMs: number): Suite {
  const hintFor = (rule: ComplianceCase, error: unknown, timeoutMs: number): string => {
    if (mayLackOptions(error, options)) return OPTIONS_HINT
    if (error instanceof ModuleMistake) return ''
    const { name } = rule
    if (name in packetRules || name in connectionRules) return ''
    const isEnough = (allowance: ComplianceOptions): boolean =>
      runRule(
        moduleCompliance(() => info, { ...options, ...allowance })[rules.indexOf(rule)]!.run,
        timeoutMs,
      ) === 'kept'
    return ALLOWANCES.find(([allowance]) => isEnough(allowance))?.[1] ?? ''
  }
  const rules = moduleCompliance(() => info, options)
  return { rules, hintFor, defaultTimeoutMs: usualMs }
}

function checkRules(
  { args, out }: Invocation,
  module: string,
  { rules, hintFor = () => '', defaultTimeoutMs: usualMs }: Suite,
): CaseResult[] {
  out.line(`${module}:`)
  const timeoutMs = args.number('timeout') ?? usualMs
  const timeoutText = `it does not end within ${timeoutMs / 1_000} s: look for a loop; later rules are not checked`
  const results: CaseResult[] = []
  for (const one of rules) {
    const outcome = runRule(one.run, timeoutMs)
    const failure =
      typeof outcome === 'string'
        ? { problem: outcome === 'kept' ? '' : timeoutText, hint: '' }
        : { ...describeFailure(outcome.error), hint: hintFor(one, outcome.error, timeoutMs) }
    results.push({
      module,
      rule: one.name,
      ok: outcome === 'kept',
      ...failure,
      ...(one.note && { note: one.note }),
      ...(outcome === 'kept' && one.skipped && { skipped: one.skipped }),
    })
    // Stop after a timeout: the module was interrupted mid-execution, and would probably loop again.
    if (outcome === 'endless') break
  }
  if (results.some(({ cause }) => cause !== undefined)) ignoreRejections()
  printResults(out, results)
  return results
}

function runRule(run: () => void, timeout: number): 'kept' | 'endless' | { readonly error: unknown } {
  try {
    // On timeout V8 terminates everything the script called, and no `catch` inside can prevent it.
    runInNewContext('run()', { run }, { timeout })
    return 'kept'
  } catch (error) {
    return (error as NodeJS.ErrnoException | null)?.code === 'ERR_SCRIPT_EXECUTION_TIMEOUT'
      ? 'endless'
      : { error }
  }
}

function describeFailure(error: unknown): Pick<CaseResult, 'problem' | 'cause'> {
  if (!(error instanceof ModuleMistake))
    return { problem: error instanceof Error ? error.message : String(error) }
  return { problem: error.message, cause: { text: error.text, place: error.clue.place ?? null } }
}

const ignore = (): void => {}

/**
 * An asynchronous hook resumes after the check, and then fails on its stale message. The check has reported that
 * mistake, so the rejection must not replace the report and its exit code by a crash.
 */
function ignoreRejections(): void {
  process.off('unhandledRejection', ignore).on('unhandledRejection', ignore)
}

function complianceOptions(exported: unknown, given: string | undefined): ComplianceOptions {
  if (exported !== undefined && (typeof exported !== 'object' || exported === null))
    throw new StackError(
      'ERR_BAD_CONFIG',
      `the export "compliance" must be an object: {${COMPLIANCE_KEYS.join(', ')}}`,
    )
  const options = (exported ?? {}) as ComplianceOptions
  if (given === undefined) return options
  try {
    return { ...options, open: parseJson(given) }
  } catch (error) {
    throw new UsageError(`--options is ${jsonProblem(error)}`)
  }
}
