/** The commands of `putnext config` that only read. */

import { Document, visit } from 'yaml'
import { defaultOfKey } from '../../../../node/config/config.ts'
import type { Features } from '../../../../node/features.ts'
import { printable, printableLines } from '../../../../stack/base/text/printable.ts'
import { timeText } from '../../../../stack/base/text/quantities.ts'
import { tableText } from '../../../../stack/base/text/table.ts'
import type { CommandRun, Invocation } from '../../../../tools/cli/command.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'
import { shortId } from '../../service/config/approvals.ts'
import { valueText } from '../../service/config/changes.ts'
import type { QUERIES } from '../../service/config/queries.ts'
import { parseKey } from '../../service/config/tree.ts'
import { callCentre } from '../call-centre.ts'
import type { ProposalSummary } from './config-change.ts'
import { nodesText } from './config-wait.ts'

type Queries = typeof QUERIES

const query = <Name extends keyof Queries>(invocation: Invocation, name: Name, request: object = {}) =>
  callCentre<ReturnType<Queries[Name]>>(invocation, `config.${name}`, request)

/** The library puts text with control codes in double quotes, but escapes only those below the space. */
function yamlText(value: unknown): string {
  const document = new Document(value, { aliasDuplicateObjects: false })
  visit(document, {
    Scalar(_, scalar) {
      // Only in double quotes does the escape of a hidden character keep its value.
      if (printableLines(`${scalar.value}`) !== `${scalar.value}`) scalar.type = 'QUOTE_DOUBLE'
    },
  })
  return document.toString({ lineWidth: 0, blockQuote: false }).replace(/\n$/, '')
}
const linesText = (lines: readonly string[], empty: string): string =>
  lines.map(printable).join('\n') || empty

const pairsText = (labels: Readonly<Record<string, string | readonly string[]>>): string =>
  Object.entries(labels)
    .map(([label, value]) => `${label}=${[value].flat().join('|')}`)
    .join(' ')

const authorText = ({ by, approvedBy }: { by: string; approvedBy: string | null }): string =>
  approvedBy === null ? by : `${by}, approved by ${approvedBy}`

export const configGet: CommandRun = async invocation => {
  const { args, out } = invocation
  const answer = await query(invocation, 'get', {
    target: args.required('TARGET'),
    key: args.optional('KEY'),
  })
  out.report(answer, () => yamlText(answer.value))
}

export const configExport: CommandRun = async invocation => {
  const { document } = await query(invocation, 'export')
  invocation.out.report(document, () => yamlText(document))
}

function defaultText(features: Features, key: string): string {
  const value = defaultOfKey(features, parseKey(key))
  return `${key} has no value, so its default applies${value === null ? '' : `: ${value}`}`
}

export const configWhy: CommandRun = async invocation => {
  const { args, out } = invocation
  const node = args.required('NODE')
  const answer = await query(invocation, 'why', { node, key: args.optional('KEY') })
  const { labels, ignoredLabels, groups, keys, pending, refused } = answer
  const features = await invocation.host.features()
  const lines = keys.flatMap(({ key, value, sources, ignored, localBy }) => [
    value === undefined ? defaultText(features, key) : `${key} = ${valueText(value)}`,
    ...sources.map(({ source, value: given, change }, at) => {
      const changeNote =
        change === null ? '' : ` (change ${change.number}, ${timeText(change.atMs)}, ${authorText(change)})`
      return at === 0
        ? `  from ${source}${changeNote}`
        : `  overrides ${valueText(given)} from ${source}${changeNote}`
    }),
    ...ignored.map(source => `  ${source} is ignored: with modules.trusted, only the own file sets this key`),
    ...(localBy === null ? [] : [`  ${localBy} allows a local value`]),
  ])
  lines.push(
    `labels of ${node}: ${pairsText(labels) || 'none'}`,
    `its groups, the weakest first: ${groups.join(' ')}`,
  )
  if (ignoredLabels.length > 0) lines.push(`ignored labels of its own file: ${ignoredLabels.join(' ')}`)
  if (pending.length > 0) lines.push(`waiting for a restart: ${pending.join(' ')}`)
  if (refused !== null) lines.push(`it has refused its last change: ${refused}`)
  out.report(answer, () => linesText(lines, ''))
}

export const configDiff: CommandRun = async invocation => {
  const { args, out } = invocation
  const [target, change] = [args.optional('TARGET'), args.number('since')]
  if ((target === undefined) === (change === undefined))
    throw new UsageError(
      'give a node, or --since N',
      '"putnext config apply FILE --dry-run" compares with a file',
    )
  if (target === undefined) {
    const answer = await query(invocation, 'since', { change })
    return out.report(answer, () => linesText(answer.lines, 'no difference'))
  }
  const answer = await query(invocation, 'diff', { target, other: args.optional('OTHER') })
  const lines = answer.edits.map(
    ({ key, before, after }) => `${key}: ${valueText(before)} -> ${valueText(after)}`,
  )
  out.report(answer, () => linesText(lines, 'no difference'))
}

export const configHistory: CommandRun = async invocation => {
  const { args, out } = invocation
  const answer = await query(invocation, 'history', {
    target: args.optional('TARGET'),
    key: args.optional('KEY'),
    limit: args.number('limit'),
    change: args.number('change'),
  })
  const lines = answer.changes.flatMap(change => [
    `${change.number}  ${timeText(change.atMs)}  ${authorText(change)}  ${change.summary}, for ${nodesText(change.reached)}` +
      (change.message === null ? '' : `: ${change.message}`),
    ...change.lines.map(line => `    ${line}`),
  ])
  out.report(answer, () => linesText(lines, 'no changes'))
}

export const configGroups: CommandRun = async invocation => {
  const answer = await query(invocation, 'groups', { node: invocation.args.optional('NODE') })
  const rows = answer.groups.map(({ name, nodes, select, include, priority, keys, local }) =>
    [
      name,
      `${nodes}`,
      pairsText(select ?? {}),
      include.join(' '),
      `${priority}`,
      keys.join(' '),
      local.join(' '),
    ].map(cell => printable(cell) || '-'),
  )
  const head = ['group', 'nodes', 'selects', 'includes', 'priority', 'values', 'local']
  invocation.out.report(answer, () => tableText([head, ...rows], invocation.out.columns))
}

export const configProposals: CommandRun = async invocation => {
  const answer = await callCentre<{ proposals: ProposalSummary[] }>(invocation, 'config.proposals', {})
  const lines = answer.proposals.flatMap(({ id, by, atMs, lines: [title, ...rest] }) => [
    `${shortId(id)}  ${timeText(atMs)}  ${by}  ${title}`,
    ...rest.map(line => `    ${line}`),
  ])
  invocation.out.report(answer, () => linesText(lines, 'no proposal waits'))
}
