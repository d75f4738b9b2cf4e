/**
 * Undoes changes in place. A member gets a new state from its undo, but the check holds on to its states, and must not
 * rely on the snapshot that is under test. Tables undo their own rows, and private fields are out of reach.
 */
import { types } from 'node:util'
import { Table } from '../table/table.ts'

/** @returns a function that makes `state`, and all that it refers to, as they are now */
export function mark(state: unknown): () => void {
  const undos: (() => void)[] = []
  const found = new Set([state])
  for (const value of found) {
    if (typeof value !== 'object' || value === null || value instanceof Table) continue
    const { parts, undo } = markOne(value)
    undos.push(undo)
    for (const part of parts) found.add(part)
  }
  return () => {
    for (const undo of undos) undo()
  }
}

function markOne(value: object): { parts: unknown[]; undo(): void } {
  if (types.isDate(value)) {
    const time = value.getTime()
    return { parts: [], undo: () => value.setTime(time) }
  }
  if (ArrayBuffer.isView(value)) {
    const bytes = new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
    const copy = bytes.slice()
    return { parts: [], undo: () => bytes.set(copy) }
  }
  if (types.isMap(value) || types.isSet(value)) {
    const entries = [...value.entries()]
    const undo = (): void => {
      value.clear()
      for (const [key, item] of entries)
        if (types.isMap(value)) value.set(key, item)
        else value.add(item)
    }
    return { parts: entries.flat(), undo }
  }
  const fields = Object.getOwnPropertyDescriptors(value)
  const undo = (): void => {
    for (const key of Object.keys(value)) Reflect.deleteProperty(value, key)
    Object.defineProperties(value, fields)
  }
  return { parts: Object.values(fields).map(field => field.value), undo }
}
