/** Reads the arguments of the statements `counter`, `limit`, `log` and `reject`. */
import type { Family } from '../../../base/address/address.ts'
import { RateLimiter } from '../rate-limiter.ts'
import { RuleCounter, type RuleStatement } from './rule-set.ts'
import type { RuleTokens } from './tokens.ts'
import { ICMP_CODE, ICMP6_CODE } from './value-types.ts'
import { readValue, valueText } from './values.ts'

const SECONDS = { second: 1, minute: 60, hour: 3_600, day: 86_400, week: 604_800 } as const
const BYTES = { bytes: 1, kbytes: 1_024, mbytes: 1_048_576 } as const
/** Burst of a packet limit that names none, as in nft. */
const BURST_PACKETS = 5
const LEVELS = {
  emerg: 'error',
  alert: 'error',
  crit: 'error',
  err: 'error',
  warn: 'warn',
  notice: 'info',
  info: 'info',
  debug: 'info',
} as const
/** The codes of each family that `icmpx` stands for. */
const ICMPX = {
  'port-unreachable': { code4: 3, code6: 4 },
  'admin-prohibited': { code4: 13, code6: 1 },
  'no-route': { code4: 0, code6: 0 },
  'host-unreachable': { code4: 1, code6: 3 },
} as const

const readKeyword = <Key extends string>(tokens: RuleTokens, table: Readonly<Record<Key, unknown>>): Key =>
  tokens.expect(...(Object.keys(table) as Key[]))

/** Reads the optional `packets N bytes N`. */
export function readCounts(tokens: RuleTokens): RuleCounter {
  const read = (word: string): number => (tokens.take(word) ? tokens.integer(0, Number.MAX_SAFE_INTEGER) : 0)
  return new RuleCounter(read('packets'), read('bytes'))
}

/** Reads `rate [over] N[ kbytes]/second [burst N packets|kbytes]`. */
export function readLimit(tokens: RuleTokens): RateLimiter {
  tokens.expect('rate')
  const isInverted = tokens.take('over')
  if (!isInverted) tokens.take('until')
  const count = tokens.integer(1, 2 ** 32 - 1)
  const unit = Object.hasOwn(BYTES, tokens.peek()) ? readKeyword(tokens, BYTES) : null
  tokens.expect('/')
  const period = readKeyword(tokens, SECONDS)
  const seconds = SECONDS[period]
  const lead = `rate ${isInverted ? 'over ' : ''}${count}${unit === null ? '' : ` ${unit}`}/${period}`
  const given = tokens.take('burst') ? tokens.integer(0, 2 ** 32 - 1) : null
  if (unit === null) {
    if (given !== null) tokens.expect('packets')
    const burst = given || BURST_PACKETS
    return new RateLimiter({
      rate: count,
      seconds,
      burst,
      isInverted,
      text: `${lead} burst ${burst} packets`,
    })
  }
  const burstUnit = given === null ? 'bytes' : readKeyword(tokens, BYTES)
  const rate = count * BYTES[unit]
  const text = given === null ? lead : `${lead} burst ${given} ${burstUnit}`
  // As in Linux, the bucket holds the bytes of one period in addition to the burst.
  return new RateLimiter({
    rate,
    seconds,
    burst: rate + (given ?? 0) * BYTES[burstUnit],
    isInverted,
    isBytes: true,
    text,
  })
}

/** Reads the `counter` and `limit` of a set's element. Its counts are not kept. */
export function readElementState(tokens: RuleTokens): RateLimiter | null {
  if (tokens.take('counter')) readCounts(tokens)
  const limiter = tokens.take('limit') ? readLimit(tokens) : null
  if (tokens.take('counter')) readCounts(tokens)
  return limiter
}

export function readLog(tokens: RuleTokens): RuleStatement {
  let [prefix, flags] = ['', '']
  let level: keyof typeof LEVELS = 'warn'
  for (;;) {
    if (tokens.take('prefix')) prefix = tokens.expand(tokens.string())
    else if (tokens.take('level')) level = readKeyword(tokens, LEVELS)
    else if (tokens.take('flags')) flags += ` flags ${readLogFlags(tokens)}`
    else if (tokens.peek() === 'group')
      tokens.fail('"group" is not supported', "remove it: the log is the node's events")
    else break
  }
  const text = `log${prefix === '' ? '' : ` prefix "${prefix}"`}${level === 'warn' ? '' : ` level ${level}`}`
  return { kind: 'log', prefix, level: LEVELS[level], text: text + flags }
}

/** The flags choose details of the kernel's log line. Ours has one form. */
function readLogFlags(tokens: RuleTokens): string {
  const group = tokens.expect('all', 'tcp', 'ip', 'skuid', 'ether')
  if (group !== 'tcp' && group !== 'ip') return group
  const details = [tokens.expect('sequence', 'options')]
  while (tokens.take(',')) details.push(tokens.expect('sequence', 'options'))
  return `${group} ${details.join(',')}`
}

/** @returns the statement, and the family that its answer needs */
export function readRejection(tokens: RuleTokens): RuleStatement & { kind: 'reject'; family?: Family } {
  const kind = 'reject'
  if (!tokens.take('with')) return { kind, rejection: ICMPX['port-unreachable'], text: kind }
  const protocol = tokens.expect('tcp', 'icmp', 'icmpv6', 'icmpx')
  if (protocol === 'tcp') return { kind, rejection: tokens.expect('reset'), text: 'reject with tcp reset' }
  tokens.take('type')
  if (protocol === 'icmpx') {
    const name = readKeyword(tokens, ICMPX)
    return { kind, rejection: ICMPX[name], text: `reject with icmpx ${name}` }
  }
  const type = protocol === 'icmp' ? ICMP_CODE : ICMP6_CODE
  const code = readValue(tokens, type)
  const text = `reject with ${protocol} ${valueText(code, type)}`
  return {
    kind,
    rejection: { code4: Number(code), code6: Number(code) },
    family: protocol === 'icmp' ? 4 : 6,
    text,
  }
}
