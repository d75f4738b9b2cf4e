/** Schemas that the options of many services share. */

import { isIP } from 'node:net'
import * as v from 'valibot'
import { parseBytes } from '../base/size.ts'

/** Schema for a size in bytes, written like `64MiB`. */
export const size = (min: number, max: number) =>
  v.pipe(
    v.union([v.number(), v.string()], 'must be a size as 64MiB, or a number of bytes'),
    v.rawTransform(({ dataset, addIssue, NEVER }) => {
      const bytes = parseBytes(String(dataset.value))
      if (bytes >= min && bytes <= max) return bytes
      addIssue({
        message: Number.isNaN(bytes)
          ? 'must be a size as 64MiB, or a number of bytes'
          : `must be ${min} to ${max} bytes`,
      })
      return NEVER
    }),
    v.description('A size as 64MiB, or a number of bytes'),
  )

const PORT = 'must be 1 to 65535'
export const portNumber = v.pipe(
  v.number(PORT),
  v.integer(PORT),
  v.minValue(1, PORT),
  v.maxValue(65_535, PORT),
)

/** A port with a default. @param text - for the manual */
export const portOption = (standard: number, text: string) =>
  v.pipe(v.optional(portNumber, standard), v.description(text))

export const ipAddress = v.pipe(
  v.string('must be an address'),
  v.check(text => isIP(text) !== 0, 'must be an address'),
)

/**
 * Schema for options that all have defaults. The service is off unless the file has `true` or a map for it.
 * @param text - description for the manual
 */
export function serviceOptions<Entries extends v.ObjectEntries>(text: string, entries: Entries) {
  const map = v.strictObject(entries)
  return v.pipe(
    v.optional(v.union([v.boolean(), map], 'must be true, false, or a map of options'), false),
    v.transform(
      given =>
        (given === false ? null : given === true ? v.parse(map, {}) : given) as v.InferOutput<
          typeof map
        > | null,
    ),
    v.description(text),
  )
}

/** @param message - error message for an invalid value */
export const wholeNumber = (min: number, max: number, message = `must be a whole number, ${min} to ${max}`) =>
  v.pipe(v.number(message), v.integer(message), v.minValue(min, message), v.maxValue(max, message))

/** @param text - for the manual */
export const directoryOption = (text: string) =>
  v.pipe(v.string(), v.nonEmpty('must be a directory'), v.description(text))

/** One of the node's addresses, for a service that can listen on a single one. */
export const addressOption = v.pipe(
  v.optional(ipAddress),
  v.description('One of the addresses of the node; all of them by default'),
)
