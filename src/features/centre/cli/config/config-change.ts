/** The commands of `putnext config` that change something. */

import * as v from 'valibot'
import { nodeSchema } from '../../../../node/config/schema.ts'
import { ConfigFile } from '../../../../node/config/yaml-reader.ts'
import type { Features } from '../../../../node/features.ts'
import { printable } from '../../../../stack/base/text/printable.ts'
import { readTextFile } from '../../../../stack/host/file/text-file.ts'
import { splitKeyValue } from '../../../../tools/cli/arguments.ts'
import type { CommandRun, Invocation } from '../../../../tools/cli/command.ts'
import { EXIT_CHECK_FAILED, EXIT_DONE, UsageError } from '../../../../tools/cli/exit-codes.ts'
import { findProposal, shortId } from '../../service/config/approvals.ts'
import { documentSchema } from '../../service/config/document.ts'
import type { ChangeAnswer } from '../../service/config/part.ts'
import { namesText } from '../../service/config/reach.ts'
import { parseKey } from '../../service/config/tree.ts'
import { type CentreCall, callCentre, openCentre } from '../call-centre.ts'
import { nodesText, waitForNodes } from './config-wait.ts'

/** Largest number of effects that are shown. `--json` has all. */
const EFFECTS_MAX = 10

/** The centre keeps values as they are given, and checks them as part of each node's file. */
const valuesSchema = (features: Features) => v.union([nodeSchema(features), v.custom(() => true)])
const layersSchema = (features: Features) =>
  v.record(v.string(), v.object({ values: valuesSchema(features) }))

export interface ProposalSummary {
  readonly id: string
  readonly kind: string
  readonly lines: readonly string[]
  readonly by: string
  readonly atMs: number
}

function formatOutcome({ state, number, proposal, needsApproval }: ChangeAnswer): string {
  if (state === 'made') return `made as change ${number}`
  if (state === 'unchanged') return 'nothing to change'
  if (state === 'dry-run')
    return `dry run: nothing was changed${needsApproval ? '; it will need a second person' : ''}`
  return `not made yet, since it reaches nearly all nodes. A second user runs:\nputnext config approve ${shortId(proposal!)}`
}

function formatRestarts(services: readonly string[]): string {
  const hasTasks = services.includes('jobs') || services.includes('mapreduce')
  const text = `restarts the service${services.length === 1 ? '' : 's'} ${services.join(', ')}`
  return hasTasks ? `${text}, so running tasks start again` : text
}

function formatReply(reply: ChangeAnswer, isVerbose: boolean): string {
  const { state, effects, restarted, known } = reply
  if (state === 'unchanged') return formatOutcome(reply)
  const names = (nodes: readonly string[]): string => namesText(nodes, isVerbose ? Infinity : undefined)
  const reached = effects.reduce((sum, { nodes }) => sum + nodes.length, 0)
  const details = effects.slice(0, isVerbose ? Infinity : EFFECTS_MAX).map(effect => {
    const { nodes, keys, restart, packages, services = [] } = effect
    if (packages.length > 0)
      return `  ${names(nodes)}: ${names(keys)} with an immediate restart, for the package ${names(packages)}`
    const live = keys.filter(key => !restart.includes(key))
    const parts = [
      ...(live.length === 0 ? [] : [`${names(live)} at once`]),
      ...(services.length === 0 ? [] : [formatRestarts(services)]),
      ...(restart.length === 0 ? [] : [`${names(restart)} after a restart`]),
    ]
    return `  ${names(nodes)}: ${parts.join('; ')}`
  })
  const lines = [
    ...reply.lines,
    restarted.length > 0
      ? `restarts ${restarted.length} of ${nodesText(known)}: ${names(restarted)}`
      : `reaches ${reached} of ${nodesText(known)}`,
    ...details,
    ...(details.length < effects.length ? ['  and more: see --verbose'] : []),
  ]
  return [...lines.map(printable), formatOutcome(reply)].join('\n')
}

/** Prints an answer, and follows its change if asked to. */
async function printAndFollow(invocation: Invocation, call: CentreCall, reply: ChangeAnswer, waits: boolean) {
  const { out } = invocation
  for (const warning of reply.warnings) out.warn(printable(warning))
  out.line(formatReply(reply, out.verbose))
  if (reply.state !== 'made' || !waits) return { result: reply, exitCode: EXIT_DONE }
  const { nodes, lines, isGood } = await waitForNodes(invocation, call, reply)
  for (const line of lines) out.line(line)
  return { result: { ...reply, nodes }, exitCode: isGood ? EXIT_DONE : EXIT_CHECK_FAILED }
}

const changeCommand =
  (name: string, requestOf: (args: Invocation['args'], features: Features) => object): CommandRun =>
  async invocation => {
    const { args, out } = invocation
    const request = { ...requestOf(args, await invocation.host.features()), message: args.string('message') }
    const call = await openCentre(invocation)
    const reply = await call<ChangeAnswer>(`config.${name}${args.flag('dry-run') ? '.dry-run' : ''}`, request)
    const { result, exitCode } = await printAndFollow(invocation, call, reply, args.flag('wait'))
    out.report(result)
    return exitCode
  }

/** The beginning of a list, a mapping, or a text in quotes or in a block. */
const YAML_FORM = /^(?:\s*#.*\n)*\s*(?:[[{"']|[|>][+-]?\n|---\n|- |[\w.-]+:\s)/
const YAML_WORD = /^(?:[+-]?\.?\d[\w.+-]*|[Tt]rue|TRUE|[Ff]alse|FALSE|null)$/

/** All other text is taken as it is: YAML would join its lines, and drop its comments, tags and anchors. */
function parseSetting(features: Features, [key, text]: readonly string[]): [string, unknown] {
  if (text!.trim() === '')
    throw new UsageError(`${key} has no value`, '"putnext config unset" removes a value')
  const isYaml = YAML_FORM.test(text!) || YAML_WORD.test(text!)
  const file = new ConfigFile(key!, isYaml ? text! : JSON.stringify(text))
  const value = file.settingAt(valuesSchema(features), parseKey(key!))
  // JSON would turn these into null, which removes the key.
  JSON.stringify(value, (_, inner) => {
    if (typeof inner !== 'number' || Number.isFinite(inner)) return inner
    throw new UsageError(`${key} cannot be ${inner}`)
  })
  return [key!, value]
}

export const configSet = changeCommand('set', (args, features) => {
  const words = args.list('SETTING')
  const pairs =
    words.length === 2 && !words[0]!.includes('=')
      ? [words]
      : words.map(word => splitKeyValue(word, 'KEY=VALUE'))
  return { target: args.required('TARGET'), values: pairs.map(pair => parseSetting(features, pair)) }
})

export const configUnset = changeCommand('unset', args => ({
  target: args.required('TARGET'),
  keys: args.list('KEY'),
}))

export const configLocal = changeCommand('local', args => ({
  target: args.required('TARGET'),
  keys: args.list('KEY'),
}))

export const configOwnLabels = changeCommand('own-labels', args => ({ labels: args.list('LABEL') }))

export const configUndo = changeCommand('undo', args => {
  const [target, change] = [args.optional('TARGET'), args.number('change')]
  if (target !== undefined && change !== undefined)
    throw new UsageError('give a target or --change, not both')
  return { target, key: args.optional('KEY'), change }
})

export const configLabel = changeCommand('label', args => {
  const words = args.list('WORD')
  const nodes = words.filter(word => !word.includes('='))
  const pairs = words.filter(word => word.includes('=')).map(word => splitKeyValue(word, 'LABEL=VALUE'))
  if (nodes.length === 0 || pairs.length === 0)
    throw new UsageError('it needs a node and a label', 'as in: putnext config label web1 role=web')
  return { nodes, labels: Object.fromEntries(pairs.map(([label, value]) => [label, value || null])) }
})

function parseSelector(words: readonly string[]): Record<string, string | string[]> {
  const select = new Map<string, string | string[]>()
  for (const [label, value] of words.map(word => splitKeyValue(word, 'LABEL=VALUE')))
    select.set(label, select.has(label) ? [select.get(label)!, value].flat() : value)
  return Object.fromEntries(select)
}

export const configGroup = changeCommand('group', args => {
  const [select, include] = [args.strings('select'), args.strings('include')]
  const settings = {
    select:
      select.length === 0
        ? undefined
        : parseSelector(select.flatMap(text => text.split(',')).filter(Boolean)),
    include: include.length === 0 ? undefined : include.filter(Boolean),
    priority: args.number('priority'),
  }
  return { name: args.required('NAME'), remove: args.flag('remove'), settings }
})

export const configApply = changeCommand('apply', (args, features) => {
  const path = args.required('FILE')
  const file = new ConfigFile(path, readTextFile(path))
  // The centre checks it too, but only this check can name lines.
  file.check(documentSchema, v.object({ groups: layersSchema(features), nodes: layersSchema(features) }))
  return { document: file.value }
})

const restartAtOnce = changeCommand('restart', args => ({ target: args.optional('TARGET') ?? 'all' }))

export const configRestart: CommandRun = async invocation => {
  const { args, out } = invocation
  const size = args.number('batch')
  if (size === undefined || args.flag('dry-run')) return (await restartAtOnce(invocation)) ?? EXIT_DONE
  const call = await openCentre(invocation)
  const request = { target: args.optional('TARGET') ?? 'all', message: args.string('message') }
  const { restarted } = await call<ChangeAnswer>('config.restart.dry-run', request)
  const batches: ChangeAnswer[] = []
  out.report({ batches }, restarted.length === 0 ? 'nothing to change' : '')
  for (let at = 0; at < restarted.length; at += size) {
    const reply = await call<ChangeAnswer>('config.restart', {
      ...request,
      only: restarted.slice(at, at + size),
    })
    const { result, exitCode } = await printAndFollow(invocation, call, reply, true)
    batches.push(result)
    if (exitCode !== EXIT_DONE || reply.state === 'proposed') return exitCode
  }
  return EXIT_DONE
}

export const configApprove: CommandRun = async invocation => {
  const { args, out } = invocation
  const call = await openCentre(invocation)
  const { proposals } = await call<{ proposals: ProposalSummary[] }>('config.proposals', {})
  const { id, kind, by, lines } = findProposal(proposals, args.required('ID'))
  const approved = await call<{ result: unknown }>('config.approve', { id })
  out.line(printable(`approved for ${by}: ${lines[0]}`))
  if (kind !== 'config') {
    out.report(approved.result ?? {}, '"putnext upgrade status" shows its progress')
    return EXIT_DONE
  }
  const { result, exitCode } = await printAndFollow(
    invocation,
    call,
    approved.result as ChangeAnswer,
    args.flag('wait'),
  )
  out.report(result)
  return exitCode
}

export const configReject: CommandRun = async invocation => {
  const { id } = await callCentre<{ id: string }>(invocation, 'config.reject', {
    id: invocation.args.required('ID'),
  })
  invocation.out.report({ id }, `rejected ${shortId(id)}`)
}
