/** `putnext kv txn`: atomically compares and changes keys in a node's store. */
import type { WithKeyBytes } from '../../../../distributed/store/client/text-keys.ts'
import { storedValue } from '../../../../distributed/store/protocol/bytes.ts'
import { FULL_RANGE } from '../../../../distributed/store/protocol/requests.ts'
import {
  type Compare,
  CompareTarget,
  Comparison,
  type Operation,
  OperationKind,
  type OperationResult,
} from '../../../../distributed/store/protocol/store-types.ts'
import type { CommandRun } from '../../../../tools/cli/command.ts'
import { EXIT_CHECK_FAILED, EXIT_DONE, UsageError } from '../../../../tools/cli/exit-codes.ts'
import { storeOf, valueText } from '../../../shared/cli/remote/node-store.ts'

const COMPARISONS: Readonly<Record<string, Comparison>> = {
  '=': Comparison.EQUAL,
  '!=': Comparison.NOT_EQUAL,
  '>': Comparison.GREATER,
  '<': Comparison.LESS,
}

const TARGETS: Readonly<Record<string, CompareTarget>> = {
  value: CompareTarget.COMPARE_VALUE,
  create: CompareTarget.COMPARE_CREATE,
  mod: CompareTarget.COMPARE_MOD,
  changes: CompareTarget.COMPARE_CHANGES,
}

/** Matches a condition such as `KEY = VALUE` or `mod(KEY) > 5`. A key with spaces is written as a JSON string. */
const CONDITION = /^(?:(value|create|mod|changes)\((.+)\)|(".+?(?<!\\)"|\S+)) (=|!=|>|<) (.*)$/s
const STEP = /^(get|put|remove) (".+?(?<!\\)"|\S+)(?: (.*))?$/s

function unquote(word: string): string {
  if (!word.startsWith('"')) return word
  try {
    return String(JSON.parse(word))
  } catch {
    throw new UsageError(`${word} is not a JSON string`, 'write quotes in it as \\"')
  }
}

function parseCompare(text: string): Compare {
  const [, target = 'value', inner, bare = '', sign = '', right = ''] = CONDITION.exec(text) ?? []
  const result = COMPARISONS[sign]
  if (result === undefined)
    throw new UsageError(
      `"${text}" is not a condition`,
      'write "KEY = VALUE", or "mod(KEY) > 5"; also create and changes',
    )
  const key = unquote(inner ?? bare)
  const isValue = target === 'value'
  if (!isValue && !/^\d{1,18}$/.test(right))
    throw new UsageError(`"${right}" is not a revision`, 'it is a whole number')
  return {
    key,
    end: '',
    result,
    target: TARGETS[target]!,
    number: isValue ? 0n : BigInt(right),
    value: storedValue(isValue ? right : ''),
  }
}

function parseOperation(text: string): Operation {
  const [, label, word = '', value] = STEP.exec(text) ?? []
  const key = unquote(word)
  if (label === 'get' && value === undefined)
    return { kind: OperationKind.RANGE, range: { ...FULL_RANGE, key } }
  if (label === 'remove' && value === undefined)
    return { kind: OperationKind.REMOVE, remove: { key, end: '', previous: false } }
  if (label === 'put' && value !== undefined) {
    const flags = { lease: 0n, previous: false, keepValue: false, keepLease: false }
    return { kind: OperationKind.PUT, put: { key, value: storedValue(value), ...flags } }
  }
  throw new UsageError(
    `"${text}" is not a step of a transaction`,
    'write "put KEY VALUE", "get KEY" or "remove KEY"',
  )
}

function resultDocument(result: WithKeyBytes<OperationResult>): object {
  switch (result.kind) {
    case OperationKind.RANGE: {
      const [found] = result.range.values
      return found === undefined
        ? { found: false }
        : { key: valueText(found.keyBytes), value: valueText(found.value) }
    }
    case OperationKind.REMOVE:
      return { removed: result.remove.removed > 0n }
    default:
      return { done: true }
  }
}

export const kvTxn: CommandRun = async invocation => {
  const { args, out } = invocation
  const [compares, success, failure] = [
    args.strings('if').map(parseCompare),
    args.strings('do').map(parseOperation),
    args.strings('else').map(parseOperation),
  ]
  if (success.length + failure.length === 0)
    throw new UsageError('there is nothing to do', 'write --do "put KEY VALUE"')
  const { revision, result } = await storeOf(invocation).txn({ compares, success, failure })
  const results = result.results.map(resultDocument)
  out.report({ succeeded: result.succeeded, revision: `${revision}`, results }, () =>
    [
      result.succeeded ? 'the conditions hold' : 'a condition does not hold',
      ...results.map(one => Object.values(one).join(' = ')),
    ].join('\n'),
  )
  return result.succeeded ? EXIT_DONE : EXIT_CHECK_FAILED
}
