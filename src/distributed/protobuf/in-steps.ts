/** Writes large messages in steps, in their binary form or as JSON. */
import { Budget, ITEM_BYTES, type Steps } from '../../stack/base/steps.ts'
import { Encoder } from './encode.ts'
import type { MessageType, NamedField } from './fields.ts'
import { toJson } from './json.ts'

type Message = Readonly<Record<string, unknown>>

/** Largest cost (see `estimateCost`) of a message, or of a part of a list, that is written in one step. */
const STEP_BYTES_MAX = 512 * 1024
const encoder = new Encoder()

/** Estimates the cost of writing a message, in {@link Budget} units. Stops counting above {@link STEP_BYTES_MAX}. */
function estimateCost({ fields }: MessageType<unknown>, value: Message): number {
  let bytes = ITEM_BYTES
  for (const field of fields) {
    const given = value[field.property]
    if (given === undefined || given === null) continue
    if (!field.isRepeated) bytes += estimateItemCost(field, given)
    else
      for (const item of given as readonly unknown[]) {
        bytes += ITEM_BYTES + estimateItemCost(field, item)
        if (bytes > STEP_BYTES_MAX) return bytes
      }
  }
  return bytes
}

function estimateItemCost({ kind, message }: NamedField, item: unknown): number {
  if (message !== null) return estimateCost(message(), item as Message)
  return kind === 'bytes' || kind === 'latin1' || kind === 'string' ? (item as string | Uint8Array).length : 0
}

export const isLarge = (type: MessageType<unknown>, value: object): boolean =>
  estimateCost(type, value as Message) > STEP_BYTES_MAX

/** Items of one field that are written in one step, or a single item that is too large for one step. */
interface Batch {
  readonly items: unknown[]
  readonly weight: number
}

function* splitIntoBatches(field: NamedField, given: unknown): Generator<Batch> {
  if (given === undefined || given === null) return
  let [items, weight]: [unknown[], number] = [[], 0]
  for (const item of field.isRepeated ? (given as readonly unknown[]) : [given]) {
    const own = ITEM_BYTES + estimateItemCost(field, item)
    if (items.length > 0 && weight + own > STEP_BYTES_MAX) {
      yield { items, weight }
      ;[items, weight] = [[], 0]
    }
    items.push(item)
    weight += own
  }
  if (items.length > 0) yield { items, weight }
}

/** A message that has nothing but these items. */
const messageWithOnly = (field: NamedField, items: unknown[]): Message => ({
  [field.property]: field.isRepeated ? items : items[0],
})

export interface Chunks {
  /** The encoded chunks. Large bytes fields are included by reference, not copied. */
  readonly chunks: readonly Uint8Array[]
  readonly size: number
}

/** Encodes like {@link Encoder.encode}, except that a long list of numbers is packed in several parts. */
export function* encodeInSteps(
  type: MessageType<unknown>,
  value: object,
  budget = new Budget(),
): Steps<Chunks> {
  const chunks: Uint8Array[] = []
  let size = 0
  const add = (chunk: Uint8Array): void => {
    if (chunk.length > 0) chunks.push(chunk)
    size += chunk.length
  }
  for (const field of type.fields)
    for (const { items, weight } of splitIntoBatches(field, (value as Message)[field.property])) {
      const [item] = items
      if (weight > STEP_BYTES_MAX && field.message !== null) {
        const inner = yield* encodeInSteps(field.message(), item as object, budget)
        add(encoder.head(field, inner.size))
        for (const chunk of inner.chunks) add(chunk)
      } else if (weight > STEP_BYTES_MAX && item instanceof Uint8Array) {
        add(encoder.head(field, item.length))
        add(item)
      } else {
        add(encoder.encode(type, messageWithOnly(field, items)))
        if (budget.spend(weight)) yield
      }
    }
  return { chunks, size }
}

/** Writes in steps the same text as `JSON.stringify` of {@link toJson}'s result. */
export function* jsonInSteps(
  type: MessageType<unknown>,
  value: object,
  write: (text: string) => void,
  budget = new Budget(),
): Steps<void> {
  let separator = ''
  write('{')
  for (const field of type.fields) {
    const opening = `${separator}"${field.jsonName}":${field.isRepeated ? '[' : ''}`
    let before = opening
    for (const { items, weight } of splitIntoBatches(field, (value as Message)[field.property])) {
      if (weight > STEP_BYTES_MAX && field.message !== null) {
        write(before)
        yield* jsonInSteps(field.message(), items[0] as object, write, budget)
      } else {
        const json = toJson(type, messageWithOnly(field, items))[field.jsonName]
        if (json === undefined) continue
        const text = JSON.stringify(json)
        write(before + (field.isRepeated ? text.slice(1, -1) : text))
        if (budget.spend(weight)) yield
      }
      before = separator = ','
    }
    if (field.isRepeated && before !== opening) write(']')
  }
  write('}')
}
