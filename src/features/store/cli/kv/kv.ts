/** `putnext kv`: keys and values of a node's store. */

import type { Bytes } from '../../../../distributed/store/protocol/bytes.ts'
import { VALUE_BYTES } from '../../../../distributed/store/protocol/store-types.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import type { CommandRun, Invocation } from '../../../../tools/cli/command.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'
import type { CommandHost } from '../../../../tools/cli/output.ts'
import {
  followedStore,
  inLine,
  storeCallerOf,
  storeOf,
  valueText,
} from '../../../shared/cli/remote/node-store.ts'

export const kvGet: CommandRun = async invocation => {
  const { args, out } = invocation
  const key = args.required('KEY')
  const found = await storeOf(invocation).get(keyArgument(invocation))
  if (found === null) throw missingKeyError(invocation)
  const { value, modRevision } = found
  out.report({ key, value: valueText(value), revision: `${modRevision}` })
  if (!out.json) await out.bytes(Buffer.concat([value, Buffer.from('\n')]))
}

export const kvPut: CommandRun = async invocation => {
  const { args, out, host } = invocation
  const given = args.optional('VALUE')
  // Require an explicit source, so that an empty shell variable does not store an empty value.
  if ((given === undefined) !== args.flag('stdin')) throw new UsageError('give either VALUE or --stdin')
  const value = given ?? (await valueFrom(host.stdin))
  const revision = await storeOf(invocation).put(keyArgument(invocation), value)
  out.report({ revision: `${revision}` }, `revision ${revision}`)
}

export const kvRemove: CommandRun = async invocation => {
  const key = invocation.args.required('KEY')
  if (!(await storeOf(invocation).remove(keyArgument(invocation)))) throw missingKeyError(invocation)
  invocation.out.report({ key }, `removed ${key}`)
}

export const kvList: CommandRun = async invocation => {
  const { args, out } = invocation
  const { values } = await storeOf(invocation).list(args.optional('PREFIX') ?? '')
  const entries = values.map(({ keyBytes, value, modRevision }) => ({
    key: valueText(keyBytes),
    value: valueText(value),
    revision: `${modRevision}`,
  }))
  out.report({ entries }, () => entries.map(({ key, value }) => entryLine(key, value)).join('\n'))
}

const EQUALS = ' = '
const entryLine = (key: string, value: string): string => inLine(key, EQUALS) + EQUALS + inLine(value)

export const kvWatch: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  const since = BigInt(args.number('since') ?? 0)
  const store = followedStore(storeCallerOf(invocation), invocation)
  for await (const { revision, changes } of store.watch(args.optional('PREFIX') ?? '', since)) {
    for (const { now } of changes) {
      const key = valueText(now.keyBytes)
      const value = now.changes > 0n ? valueText(now.value) : null
      const text = value === null ? `${inLine(key)} removed` : entryLine(key, value)
      out.record({ revision: `${revision}`, key, value }, `${revision} ${text}`)
    }
    if (signal.aborted) return
  }
}

/** @throws StackError `ERR_BAD_ARGUMENT` if the value is too long */
async function valueFrom(stdin: CommandHost['stdin']): Promise<Uint8Array> {
  const chunks: Uint8Array[] = []
  let bytes = 0
  for await (const chunk of stdin) {
    const data = Buffer.from(chunk)
    bytes += data.length
    if (bytes > VALUE_BYTES)
      throw new StackError('ERR_BAD_ARGUMENT', `a value has ${VALUE_BYTES} bytes at most, and stdin has more`)
    chunks.push(data)
  }
  return Buffer.concat(chunks)
}

const BASE64 = 'base64:'

function keyArgument({ args }: Invocation): Bytes {
  const key = args.required('KEY')
  if (!args.flag('base64')) return key
  const bytes = Buffer.from(key.slice(BASE64.length), 'base64')
  if (key === BASE64 + bytes.toString('base64')) return bytes
  throw new UsageError(
    `"${key}" is not a key in base64`,
    `write it as "kv list" shows it, with "${BASE64}" first`,
  )
}

function missingKeyError({ args }: Invocation): StackError {
  const key = args.required('KEY')
  const isListed = key.startsWith(BASE64) && !args.flag('base64')
  const hint = 'if "kv list" shows it so, add --base64'
  return new StackError('ERR_NOT_FOUND', `there is no key ${key}`, isListed ? { hint } : {})
}
