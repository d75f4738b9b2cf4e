/** `putnext filter`: shows, changes and traces the packet filter of a running node. */

import { buffer } from 'node:stream/consumers'
import { readRules } from '../../../node/config/filter.ts'
import type { ControlClient } from '../../../node/control/client.ts'
import type { ChangedFilter } from '../../../node/control/filter.ts'
import { nonZero } from '../../../stack/base/counters.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { decodeText } from '../../../stack/base/text/decode.ts'
import { didYouMean } from '../../../stack/base/text/did-you-mean.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import type { FilterListing } from '../../../stack/inet/filter/filter.ts'
import type { FilterTraceLine } from '../../../stack/inet/filter/traces.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { UsageError } from '../exit-codes.ts'
import { nodeClient } from '../remote/node-target.ts'

export const ACTIONS = ['list', 'add', 'insert', 'replace', 'delete', 'flush', 'load', 'trace']
const HOOKS = ['prerouting', 'input', 'forward', 'output', 'postrouting']
/** Beginnings of nft's own commands behind the verb. The other words begin a rule. */
const NFT_COMMAND =
  /^(?:table|chain|rule|set|map|element|(?:counter|limit) (?:ip6?|inet) \S+ \S+(?: \{.*| rate.*)?$)(?: |$)/
/** The words that give a listed rule an effect. */
const STATEMENT =
  / (?:accept|drop|reject|jump|goto|return|continue|log|counter|limit|vmap|(?:add|update) @\S+|set)\b/

type Chains = FilterListing['chains']
type TraceReply = { kind: 'tracing'; isActive: boolean } | ({ kind: 'packet' } & FilterTraceLine)

export const filter: CommandRun = async invocation => {
  const { args, out } = invocation
  const action = args.optional('ACTION') ?? 'list'
  const words = args.list('WORD').join(' ')
  if (!ACTIONS.includes(action))
    throw new UsageError(`filter has no action "${action}"`, didYouMean(action, ACTIONS))
  if (args.string('file') !== undefined && (action !== 'add' || words !== ''))
    throw new UsageError('--file is for "add" without a rule', 'as in: filter NODE add --file more.nft')
  const client = nodeClient(invocation)
  if (action === 'trace') return trace(invocation, client, words)
  if (action === 'list' && words !== '' && words !== 'ruleset')
    throw new UsageError('list takes no words', 'it shows the whole rule set')
  const query = new URLSearchParams({
    ...linkOption(invocation),
    ...(args.flag('handles') ? { handles: '1' } : {}),
  })
  const listing = await client.json<FilterListing>('GET', `/filter?${query}`)
  if (action === 'list') return out.report(listing, () => formatListing(listing))
  const request = {
    ...(await buildChange(invocation, action, words, listing.chains)),
    ...linkOption(invocation),
  }
  const { chains, warning } = await client.alter<ChangedFilter>('/filter', request)
  const [before, after] = [ruleLines(listing.chains), ruleLines(chains)]
  const added = [...after].filter(line => !before.has(line))
  const removed = [...before].filter(line => !after.has(line))
  const changes = [...removed.map(line => `removed: ${line}`), ...added.map(line => `added: ${line}`)]
  const isShort = action !== 'load' && changes.length <= 2
  const text = isShort ? changes.join('\n') || 'done' : `done: the filter has ${counted(after.size, 'rule')}`
  if (warning !== undefined) out.warn(warning)
  out.report({ added, removed, chains }, text)
  if (isShort && added.some(line => !STATEMENT.test(line.replace(/"[^"]*"/g, ''))))
    out.note('this rule only matches, so it has no effect: end it with a statement, as "accept" or "drop"')
}

function linkOption({ args }: Invocation): { link?: string } {
  const link = args.string('link')
  return link === undefined ? {} : { link }
}

const ruleLines = (chains: Chains): Set<string> =>
  new Set(
    chains.flatMap(({ table, chain, rules }) =>
      rules.map(one => `${table} ${chain} ${one.rule} # handle ${one.handle}`),
    ),
  )

/** The totals are comments, so that the whole output is a file of rules. */
function formatListing({ rules, connections, counters }: FilterListing): string {
  if (rules === '') return '# no rules: every packet passes'
  const counts = Object.entries(nonZero(counters)).map(([name, count]) => `, ${name} ${count}`)
  return `${rules}# connections ${connections.tracked} of ${connections.capacity}${counts.join('')}`
}

async function buildChange(
  { args, host }: Invocation,
  action: string,
  words: string,
  chains: Chains,
): Promise<{ commands: string; source?: string; replace?: boolean }> {
  const file = action === 'load' ? words : args.string('file')
  if (file !== undefined && file !== '') {
    const [commands, source] =
      file === '-' ? [decodeText(await buffer(host.stdin), 'stdin'), 'input'] : readRules({ file })
    return { commands, source, replace: action === 'load' }
  }
  if (action === 'flush') return { commands: `flush ${words || 'ruleset'}` }
  const example = { load: 'rules.nft', delete: '4', replace: 'rule inet filter input handle 4 drop' }[action]
  if (words === '')
    throw new UsageError(
      `${action} needs more arguments`,
      `as in: filter NODE ${action} ${example ?? 'tcp dport 80 drop'}`,
    )
  const handle = /^(?:handle )?(\d+)$/.exec(words)?.[1]
  if (action === 'delete' && handle !== undefined) return { commands: deleteCommand(Number(handle), chains) }
  if (action === 'delete' && !NFT_COMMAND.test(words) && !/^(?:counter|limit) (?!rate )/.test(words))
    throw new UsageError(
      'a rule is deleted by its handle, not by its text',
      '"filter NODE list --handles" shows them; then, as in: filter NODE delete 4',
    )
  if (example !== undefined || NFT_COMMAND.test(words)) return { commands: `${action} ${words}` }
  const named = HOOKS.find(hook => words.startsWith(`${hook} `))
  return { commands: addCommand(action, named ?? 'input', words.slice(named?.length ?? 0).trim(), chains) }
}

function deleteCommand(handle: number, chains: Chains): string {
  const found = chains.filter(({ rules }) => rules.some(rule => rule.handle === handle))
  const commands = found.map(({ table, chain }) => `delete rule ${table} ${chain} handle ${handle}`)
  if (commands.length === 1) return commands[0]!
  if (commands.length > 1)
    throw new UsageError(`several tables have the handle ${handle}`, `write: ${commands.join(', or: ')}`)
  throw new StackError('ERR_NOT_FOUND', `no rule has the handle ${handle}`, {
    hint: '"list --handles" shows them',
  })
}

/** Adds a rule to the chain of a hook, which is created if there is none. */
function addCommand(verb: string, hook: string, rule: string, chains: Chains): string {
  const found = chains
    .filter(chain => chain.hook === hook)
    .map(({ table, chain }) => `${verb} rule ${table} ${chain}`)
  if (found.length > 1)
    throw new UsageError(`several chains have the hook ${hook}`, `begin with: ${found.join(', or: ')}`)
  if (found.length === 1) return `${found[0]} ${rule}`
  const chain = `add chain inet filter ${hook} { type filter hook ${hook} priority filter; }`
  return `add table inet filter; ${chain}\n${verb} rule inet filter ${hook} ${rule}`
}

async function trace(invocation: Invocation, client: ControlClient, matches: string): Promise<void> {
  const { args, out, signal } = invocation
  let left = args.number('count') ?? Number.POSITIVE_INFINITY
  for await (const line of client.follow<TraceReply>(
    'POST',
    '/filter/trace',
    { matches, ...linkOption(invocation) },
    signal,
  )) {
    if (line.kind === 'tracing') {
      out.note(
        line.isActive
          ? 'tracing; press Ctrl-C to stop'
          : 'the filter has no chains: packets show once it has one',
      )
      continue
    }
    const rules = line.rules.map(
      ({ table, chain, handle, rule }) =>
        `  ${table} ${chain}${handle === null ? '' : `, handle ${handle}`}: ${rule}`,
    )
    const skipped = line.skipped === 0 ? [] : [`(${counted(line.skipped, 'packet')} left out)`]
    out.record(
      line,
      [
        ...skipped,
        `${line.verdict}: ${line.packet}`,
        ...rules,
        ...(line.isTableFull ? ['  the connection table is full'] : []),
      ].join('\n'),
    )
    if (--left === 0) return
  }
}
