/** `putnext plumb`: shows and changes the modules of a live node. */

import { resolve } from 'node:path'
import { affectsDataPath, type FailedModule, withFailures } from '../../../node/base/failed-module.ts'
import { hasMisplacedPolicy } from '../../../node/base/fault-policy.ts'
import { valueWarnings } from '../../../node/control/change-warnings.ts'
import type { ControlClient, PlumbingView } from '../../../node/control/client.ts'
import { moduleName } from '../../../node/control/module-changes.ts'
import { isModulePath } from '../../../node/modules/module-path.ts'
import type { NodeStatus } from '../../../node/node.ts'
import { badCounterText } from '../../../node/plumbing/bad-counter.ts'
import type { InstanceView, StreamView } from '../../../node/plumbing/plumbing.ts'
import type { PlumbingRequest } from '../../../node/plumbing/requests.ts'
import { formerLinkHint } from '../../../stack/base/address/former-names.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { didYouMean } from '../../../stack/base/text/did-you-mean.ts'
import { jsonProblem, parseJson, readWord } from '../../../stack/base/text/json.ts'
import { printable } from '../../../stack/base/text/printable.ts'
import { wrapLine } from '../../../stack/base/text/wrap-line.ts'
import type { FaultPolicy } from '../../../stack/streams/module.ts'
import { splitKeyValue } from '../arguments.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { UsageError } from '../exit-codes.ts'
import type { Output } from '../output.ts'
import { nodeClient, noteRemotePath } from '../remote/node-target.ts'
import { dismiss, dismissedText, failureLines } from './plumb-failures.ts'
import { withLink } from './plumb-link.ts'
import { type AllowOlderOption, allowOlderOption, reload } from './plumb-reload.ts'
import { showTcpSettings, TCP_STREAM } from './plumb-settings.ts'
import { formatSettings } from './settings-text.ts'

export const ACTIONS = [
  'show',
  'push',
  'insert',
  'set',
  'remove',
  'pop',
  'ioctl',
  'reload',
  'dismiss',
  'modules',
] as const
type Action = (typeof ACTIONS)[number]
type StreamAction = Exclude<Action, 'show' | 'modules' | 'reload' | 'dismiss'>

export const plumb: CommandRun = async invocation => {
  const { args, out } = invocation
  const action = args.optional('ACTION') ?? 'show'
  if (!isAction(action)) throw new UsageError(`plumb has no action "${action}"`, didYouMean(action, ACTIONS))
  const client = nodeClient(invocation)
  const words = await withLink(action, args.list('WORDS'), client)
  const policy = parseFaultPolicy(action, args.string('on-fault') as FaultPolicy | undefined, words)
  if (action === 'dismiss') return dismiss(invocation, client, words)
  if (action === 'show') return show(invocation, client, words)
  if (action === 'modules') {
    const { modules } = await client.plumbing()
    return out.report({ modules }, modules.join('\n'))
  }
  if (action === 'reload') {
    const [file] = words
    if (file === undefined || words.length > 1)
      throw new UsageError(
        'plumb reload: give exactly one module file',
        'write: putnext plumb NODE reload FILE',
      )
    return reload(invocation, client, file)
  }
  if (action === 'set' && words.length === 1 && words[0] === TCP_STREAM) return showTcpSettings(client, out)
  if (['push', 'insert'].includes(action) && isModulePath(words[1] ?? ''))
    noteRemotePath(out, client, resolve(words[1]!))
  const removes = action === 'pop' || action === 'remove'
  const request = {
    ...(await buildRequest(action, words, args.string('below'), client, allowOlderOption(args))),
    ...policy,
    ...(removes && args.flag('force') && { force: true }),
  }
  const before = removes ? await client.failedModules() : []
  const { stream, answer, answers } = await client.change(request)
  if (stream === undefined) return out.report({ answer, answers }, JSON.stringify(answers ?? answer, null, 2))
  for (const text of await valueWarnings(stream, request)) out.warn(text)
  const changed = driverLine(stream, request)
  const isHere = (one: FailedModule): boolean => one.stream === stream.name && affectsDataPath(one)
  const failures = (await client.failedModules()).filter(isHere)
  const dismissed = before.filter(one => isHere(one) && failures.every(({ module }) => module !== one.module))
  const lines = [
    ...dismissed.map(dismissedText),
    ...streamLines(out, stream, null, failures),
    ...failureLines(out, failures, args.required('NODE')),
  ]
  out.report(
    { stream, ...withFailures(failures), ...(dismissed.length > 0 && { dismissed }) },
    changed ?? lines.join('\n'),
  )
}

function parseFaultPolicy(
  action: Action,
  onFault: FaultPolicy | undefined,
  words: readonly string[],
): { onFault?: FaultPolicy } {
  const isPush = action === 'push' || action === 'insert'
  if (onFault === undefined) {
    if (isPush && hasMisplacedPolicy(parseOptions(words.slice(2)).options))
      throw new UsageError('onFault is no option of a module', 'write --on-fault stop, or --on-fault remove')
    return {}
  }
  if (!isPush) throw new UsageError('--on-fault goes with push and insert')
  return { onFault }
}

const counterWarnings = ({ instances }: StreamView): string[] =>
  instances.flatMap(({ module, counters }) =>
    Object.keys(counters).flatMap(name => (counters[name] === null ? badCounterText(module, name) : [])),
  )

/** Formats the current values of the changed driver settings. The tree omits driver settings, since there are many. */
function driverLine(stream: StreamView, request: PlumbingRequest): string | null {
  if (request.op !== 'configure') return null
  const reported = stream.instances.find(
    ({ kind, label }) => kind === 'driver' && label === request.module,
  )?.settings
  const now = (reported as { settings?: Record<string, unknown> } | null | undefined)?.settings ?? {}
  const changed = Object.keys((request.options ?? {}) as object).filter(name => name in now)
  if (changed.length === 0) return null
  return `${stream.name}: now ${changed.map(name => `${name}=${String(now[name])}`).join(' ')}`
}

const isAction = (word: string): word is Action => (ACTIONS as readonly string[]).includes(word)

/** Usage syntax of each action, for error messages. */
const FORMS: Readonly<Record<StreamAction, string>> = {
  push: 'push LINK MODULE [KEY=VALUE...]',
  insert: 'insert LINK MODULE [KEY=VALUE...] --below LABEL',
  set: 'set LINK [LABEL] KEY=VALUE...; set tcp alone shows all settings of TCP',
  remove: 'remove LINK LABEL',
  pop: 'pop LINK',
  ioctl: 'ioctl LINK COMMAND [JSON]',
}

async function buildRequest(
  action: StreamAction,
  words: readonly string[],
  below: string | undefined,
  client: ControlClient,
  older: AllowOlderOption,
): Promise<PlumbingRequest> {
  const [stream, second, ...rest] = words
  const throwUsage = (): never => {
    throw new UsageError(
      `plumb ${action}: wrong number of arguments`,
      `write: putnext plumb NODE ${FORMS[action]}`,
    )
  }
  if (stream === undefined) return throwUsage()
  if (action === 'pop') return second === undefined ? { op: 'pop', stream } : throwUsage()
  if (second === undefined) return throwUsage()
  switch (action) {
    case 'push':
      return { op: 'push', stream, module: await moduleName(second, client, older), ...parseOptions(rest) }
    case 'insert':
      if (below === undefined) return throwUsage()
      return {
        op: 'insert',
        stream,
        module: await moduleName(second, client, older),
        below,
        ...parseOptions(rest),
      }
    case 'set':
      if (second.includes('=')) {
        const { options } = parseOptions([second, ...rest])
        const module = await labelFor(client, stream, second.split('=', 1)[0]!)
        return { op: 'configure', stream, module, options }
      }
      if (rest.length === 0) return throwUsage()
      return { op: 'configure', stream, module: second, options: parseOptions(rest).options }
    case 'remove':
      return rest.length === 0 ? { op: 'remove', stream, module: second } : throwUsage()
    case 'ioctl':
      if (rest.length > 1) return throwUsage()
      return {
        op: 'ioctl',
        stream,
        command: second,
        ...(rest[0] === undefined ? {} : { argument: parseJsonArgument(rest[0]) }),
      }
  }
}

/** Picks the default instance of a stream: the only one that has settings. @param key - a setting to be changed */
async function labelFor(client: ControlClient, name: string, key: string): Promise<string> {
  const { streams } = await client.plumbing()
  const instances = streams.find(stream => stream.name === name)?.instances ?? []
  // Return the name if the stream is unknown (the node reports that) or has only a driver, which holds its settings (as
  // tcp does).
  if (instances.length === 0 || instances.at(-1)!.label === name) return name
  const labels = instances
    .filter(({ kind, settings }) => kind === 'module' && settings !== null)
    .map(({ label }) => label)
  if (labels.length === 1) return labels[0]!
  if (labels.length === 0)
    throw new StackError('ERR_NOT_FOUND', `${name} has no module with settings`, {
      hint: `push one first: putnext plumb NODE push ${name} MODULE ${key}=VALUE`,
    })
  throw new UsageError(
    `${name} has ${labels.length} modules with settings: which one is meant?`,
    `write: putnext plumb NODE set ${name} ${labels.join('|')} ${key}=VALUE`,
  )
}

function parseJsonArgument(text: string): unknown {
  try {
    return parseJson(text)
  } catch (error) {
    throw new UsageError(`"${text.slice(0, 80)}" is ${jsonProblem(error)}`)
  }
}

/** Parses `key=value` words. */
export function parseOptions(words: readonly string[]): { options?: Record<string, unknown> } {
  const pairs = words.map(word => splitKeyValue(word, 'a KEY=VALUE'))
  try {
    return pairs.length === 0
      ? {}
      : { options: Object.fromEntries(pairs.map(([key, text]) => [key, readWord(text)])) }
  } catch (error) {
    throw new UsageError(`a value is ${jsonProblem(error)}`)
  }
}

async function show(
  invocation: Invocation,
  client: ControlClient,
  [wanted]: readonly string[],
): Promise<void> {
  const [view, { name, links, failedModules = [] }] = await Promise.all([client.plumbing(), client.status()])
  reportPlumbing(invocation, { ...view, name, links, failedModules }, wanted)
}

export type NodePlumbing = PlumbingView & Pick<NodeStatus, 'name' | 'links' | 'failedModules'>

/** @param wanted - the name of one link or stream */
export function reportPlumbing({ args, out }: Invocation, view: NodePlumbing, wanted?: string): void {
  const all = args.flag('all')
  const links = new Map(view.links.map(link => [link.name, link]))
  const failures = (view.failedModules ?? []).filter(({ stream }) => stream === (wanted ?? stream))
  const failuresOn = (name: string): FailedModule[] =>
    failures.filter(one => one.stream === name && affectsDataPath(one))
  const visible = view.streams.filter(({ name }) =>
    wanted === undefined ? all || links.has(name) || failuresOn(name).length > 0 : name === wanted,
  )
  if (wanted !== undefined && visible.length === 0) {
    const hint =
      formerLinkHint(wanted, [...links.keys()]) ??
      didYouMean(wanted, [...new Set(view.streams.map(({ name }) => name))])
    throw new StackError('ERR_NOT_FOUND', `${view.name} has no link or stream "${wanted}"`, { hint })
  }
  const document: PlumbingView & { name: string } = {
    name: view.name,
    streams: visible,
    modules: view.modules,
    ...withFailures(failures),
  }
  for (const text of new Set(visible.flatMap(counterWarnings))) out.warn(text)
  out.report(document, () => {
    const reported = new Set<string>()
    const lines = visible.flatMap(stream => {
      const link = links.get(stream.name)
      const linkSummary =
        link === undefined ? null : `${link.state}, ${link.addresses.join(', ') || 'no address'}`
      const isPlain =
        all && wanted === undefined && !out.verbose && linkSummary === null && stream.error === null
      const failed = failuresOn(stream.name)
      return isPlain && stream.instances.length + failed.length === 2
        ? wrapLine(plainLine(out, stream, reported), '  ', out.columns)
        : streamLines(out, stream, linkSummary, failed)
    })
    if (wanted === TCP_STREAM && visible.length > 0)
      lines.push(out.style('dim', `its settings: putnext plumb ${args.required('NODE')} set tcp`))
    if (lines.length === 0) lines.push(`${view.name} has no links`)
    return [...lines, ...failureLines(out, failures, args.required('NODE'))].join('\n')
  })
}

/**
 * One line for a stream that has only a head and a driver.
 * @param reported - driver texts that were already printed and are not repeated
 */
function plainLine(out: Output, stream: StreamView, reported: Set<string>): string {
  const driver = stream.instances[1]!
  const text = formatInstance(out, driver)
  const fresh = text === '' || reported.has(`${driver.label} ${text}`) ? '' : `  ${text}`
  reported.add(`${driver.label} ${text}`)
  return `${out.style('bold', stream.name)}: ${stream.under ?? stream.instances[0]!.label}, ${driver.label}${fresh}`
}

/**
 * Renders a stream as a tree: its upper end, its modules and its driver, each with counters.
 * @param failures - the stream's failed modules, which are shown in their former positions
 */
export function streamLines(
  out: Output,
  stream: StreamView,
  linkSummary: string | null,
  failures: readonly FailedModule[] = [],
): string[] {
  const title = `${out.style('bold', stream.name)}${linkSummary === null ? '' : ` (${linkSummary})`}`
  const errorLines = stream.error === null ? [] : [`  ${out.style('red', stream.error)}`]
  // For a linked stream, show the multiplexor above it instead of the head.
  const nameOf = ({ kind, label }: InstanceView): string =>
    kind === 'head' ? (stream.under ?? label) : label
  const entries = stream.instances.flatMap(instance => [
    { name: nameOf(instance), text: formatInstance(out, instance) },
    ...failures
      .filter(({ isOpen, below }) => isOpen && below === instance.label)
      .map(({ module }) => ({
        name: `(${module})`,
        text: out.style('red', 'failed: data passes without it'),
      })),
  ])
  const width = Math.max(...entries.map(({ name }) => name.length))
  const rows = entries.flatMap(({ name, text }, i) => {
    const [branch, trunk] = i === entries.length - 1 ? ['└─', ' '] : ['├─', '│']
    const head = `${branch} ${name.padEnd(width)}  `
    return wrapLine(head + text, trunk.padEnd(head.length), out.columns)
  })
  return [...[title, ...errorLines].flatMap(line => wrapLine(line, '  ', out.columns)), ...rows]
}

function formatInstance(out: Output, instance: InstanceView): string {
  const { counters, settings, read, write, kind, onlyOn, isStopper } = instance
  const counted = Object.entries(counters)
    .filter(([, value]) => out.verbose || value !== 0)
    // JSON has made null of NaN.
    .map(([name, value]) =>
      value === null ? out.style('red', `${printable(name)} is not a number`) : `${printable(name)} ${value}`,
    )
  const waits = [
    read.bytes > 0 ? `${read.bytes} B queued up` : '',
    write.bytes > 0 ? `${write.bytes} B queued down` : '',
  ]
  // Show a driver's settings only with --verbose: they can be long, as TCP's are.
  const isReported = settings !== null && (kind === 'module' || (kind === 'driver' && out.verbose))
  const words = isReported && !isStopper ? formatSettings(instance, out.verbose) : ''
  const reported = words && out.style('dim', words)
  const rare = onlyOn === undefined ? '' : out.style('yellow', `only on thread ${onlyOn.join(', ')}`)
  const failed = isStopper ? out.style('red', 'failed: no data passes') : ''
  return [failed, rare, counted.join(', '), ...waits, reported].filter(text => text !== '').join('  ')
}
