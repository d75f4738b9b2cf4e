/**
 * Schemas that the options of many services share, also those that make a service listen on the kernel's sockets.
 *
 * A store, a centre and a state machine listen on the node's stack as well. With an `address` other than 0.0.0.0 or ::,
 * they keep to the node's own 127.0.0.1 there. Members call each other over links, so a member with links cannot have
 * such an address. `nfs` does not register with the node's rpcbind, so its clients need its port.
 */

import { isIP } from 'node:net'
import * as v from 'valibot'
import { parseBytes } from '../../stack/base/text/quantities.ts'
import { type Callers, DEFAULT_CALLERS, isAddressOrPrefix } from '../../stack/socket/caller-gate.ts'
import type { NodeOutline, OptionProblem } from './declaration.ts'

/**
 * Describes a key whose default is applied by the code that reads it, and not by its schema. The manual shows the
 * default after the text, and `putnext config why` reports it.
 */
export const descriptionWithDefault = <Input>(text: string, shownDefault: string | number) =>
  Object.assign(v.description<Input, string>(`${text} (${shownDefault})`), { shownDefault })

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

const PORT_MESSAGE = 'must be 1 to 65535'
export const portNumber = v.pipe(
  v.number(PORT_MESSAGE),
  v.integer(PORT_MESSAGE),
  v.minValue(1, PORT_MESSAGE),
  v.maxValue(65_535, PORT_MESSAGE),
)

/** A port with a default. @param text - for the manual */
export const portOption = (standard: number, text: string) =>
  v.pipe(v.optional(portNumber, standard), v.description(text))

export const ipAddress = v.pipe(
  v.string('must be an address'),
  v.check(text => isIP(text) !== 0, 'must be an address'),
)

type OptionMap<Entries extends v.ObjectEntries> = v.StrictObjectSchema<Entries, undefined>
type OptionValues<Entries extends v.ObjectEntries> = v.InferOutput<OptionMap<Entries>>
type ServiceSchema<Entries extends v.ObjectEntries> = v.SchemaWithPipe<
  readonly [
    v.OptionalSchema<v.UnionSchema<[v.BooleanSchema<undefined>, OptionMap<Entries>], string>, false>,
    v.TransformAction<boolean | OptionValues<Entries>, OptionValues<Entries> | null>,
    v.DescriptionAction<OptionValues<Entries> | null, string>,
  ]
>

/**
 * Schema for options that all have defaults. The service is off unless the file has `true` or a map for it.
 * @param text - description for the manual
 */
export function serviceOptions<Entries extends v.ObjectEntries>(
  text: string,
  entries: Entries,
): ServiceSchema<Entries> {
  const map = v.strictObject(entries)
  return v.pipe(
    v.optional(v.union([v.boolean(), map], 'must be true, false, or a map of options'), false),
    v.transform(
      given =>
        (given === false ? null : given === true ? v.parse(map, {}) : given) as OptionValues<Entries> | null,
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
  v.description('Address to listen on. By default, the service listens on all addresses of the node'),
)

const UNIT_MS = { s: 1_000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 }

function timeMs(text: string): number {
  const [, count, unit] = /^([0-9]+)(s|m|min|h|d)$/.exec(text) ?? []
  return Number(count) * UNIT_MS[unit as keyof typeof UNIT_MS]
}

/** A time with a default, as `90s` or `12h`; yields ms. @param text - for the manual */
export function timeOption(standard: string, least: string, most: string, text: string) {
  const message = `must be a time from ${least} to ${most}, as ${standard}`
  const isInRange = (given: string): boolean =>
    timeMs(given) >= timeMs(least) && timeMs(given) <= timeMs(most)
  return v.pipe(
    v.optional(v.pipe(v.string(message), v.check(isInRange, message)), standard),
    v.description(`${text} (${standard})`),
    v.transform(timeMs),
  )
}

/** `v.record` for names that users choose. valibot's own silently drops the keys `constructor` and `prototype`. */
export const byName = ((key: v.GenericSchema<string>, value: v.GenericSchema, message?: string) => {
  const [record, map] = [v.record(key, value, message), v.map(key, value)]
  const run: (typeof record)['~run'] = (dataset, config) => {
    const given = Object(dataset.value)
    if (!Object.hasOwn(given, 'constructor') && !Object.hasOwn(given, 'prototype'))
      return record['~run'](dataset, config)
    const result = map['~run']({ value: new Map(Object.entries(given)) }, config)
    return { ...result, value: Object.fromEntries(result.value as Map<string, unknown>) } as never
  }
  return { ...record, '~run': run }
}) as typeof v.record

const NODE_NAME = /^[a-z0-9](?:[a-z0-9.-]{0,30}[a-z0-9])?$/

export const nodeName = v.pipe(
  v.string(),
  v.regex(NODE_NAME, 'a name has 1 to 32 lower-case letters, digits, and dots or dashes inside'),
  v.description('1 to 32 lower-case letters, digits, and dots or dashes inside'),
)

const TRUSTED_MAX = 64

export const trustedKeys = v.pipe(
  v.array(v.pipe(v.string(), v.nonEmpty()), 'must be a list of public keys, or of their files'),
  v.minLength(1, 'needs a key: "putnext module keygen" makes one'),
  v.maxLength(TRUSTED_MAX, `at most ${TRUSTED_MAX} keys`),
  v.description(
    'minisign or signify public keys, or paths of key files. The node runs only code that is signed ' +
      'with one of these keys',
  ),
)

const CALLERS_MAX = 4_096

export const addressOrPrefix = v.pipe(
  v.string(),
  v.check((text: string) => isAddressOrPrefix(text), 'must be an address, or a prefix as 10.0.0.0/8'),
)

const callerOrDefault = v.pipe(
  v.string(),
  v.check(
    (text: string) => text === DEFAULT_CALLERS || isAddressOrPrefix(text),
    'must be an address, or a prefix as 10.0.0.0/8',
  ),
)

/** @param text - for the manual @param entry - by default, also the word for the node's list */
export const callersOption = (
  text: string,
  entry: v.GenericSchema<string> = callerOrDefault,
): v.OptionalSchema<v.GenericSchema<Callers>, undefined> =>
  v.pipe(
    v.optional(
      v.union(
        [v.literal('anyone'), v.pipe(v.array(entry), v.maxLength(CALLERS_MAX, `at most ${CALLERS_MAX}`))],
        'must be a list of addresses and prefixes, as [10.0.0.0/24], or anyone',
      ),
    ),
    v.description(text),
  ) as never

export const from = callersOption(
  "Hosts that may call it, besides its own node and its members: addresses and prefixes, or anyone (the node's from)",
)

export interface KernelBinding {
  readonly kernel?: boolean | undefined
  readonly address?: string | undefined
}

/** Default address: loopback, so that nothing is exposed to other machines unless configured. */
export const KERNEL_ADDRESS = '127.0.0.1'

/** The `kernel` option, for a service that has its own `address` option. */
export const kernel = v.pipe(
  v.optional(v.boolean()),
  v.description(
    "Listen on a kernel socket instead of the node's stack (false). The option address then defaults to " +
      KERNEL_ADDRESS,
  ),
)

export const kernelKeys = {
  kernel,
  address: v.pipe(
    v.optional(ipAddress),
    v.description(
      `Host address to listen on if kernel is true (${KERNEL_ADDRESS}). Use 0.0.0.0 or :: for all addresses. Any other closes the node's links`,
    ),
  ),
}

/** Extracts the `kernel` and `address` options, if given, from any form of a service's options. */
export function kernelBindingOf(options: unknown): KernelBinding {
  const { kernel, address } = (options ?? {}) as KernelBinding
  return { ...(kernel === undefined ? {} : { kernel }), ...(address === undefined ? {} : { address }) }
}

/** Where a service listens on the kernel's sockets; null if it does not. */
export function kernelAddressOf(options: unknown): string | null {
  const { kernel, address = KERNEL_ADDRESS } = kernelBindingOf(options)
  return kernel === true ? address : null
}

/** The `check` of a service with {@link kernelKeys}. */
export function addressNeedsKernel(options: unknown): OptionProblem | null {
  const { kernel, address } = kernelBindingOf(options)
  if (kernel === true || address === undefined) return null
  return {
    key: 'address',
    message: 'on the node it listens on all addresses: add {kernel: true}, or leave this out',
  }
}

/**
 * The address on the node's own stack of a service that has `listenAgain`. One that was given an address of the kernel
 * keeps to the node's loopback, where commands and the node's other services reach it.
 * @returns undefined for all addresses
 */
export function stackAddressOf(options: unknown): string | undefined {
  const { kernel, address = '::' } = kernelBindingOf(options)
  return kernel === true && address !== '::' && address !== '0.0.0.0' ? '127.0.0.1' : undefined
}

/** The `check` of a member of a group, whose other members call it over the node's links. */
export function addressHidesMember(options: unknown, node: NodeOutline): OptionProblem | null {
  const hasLinks = 'links' in node && Array.isArray(node.links) && node.links.length > 0
  if (!hasLinks || stackAddressOf(options) === undefined) return null
  return {
    key: 'address',
    message:
      "closes the node's links, over which the other members call: leave this out to listen on them and on the " +
      `kernel's ${KERNEL_ADDRESS}, or write {address: 0.0.0.0}`,
  }
}
