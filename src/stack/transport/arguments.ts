/** Validates request arguments and stream options, which come from outside. */

import { type IpAddress, parseAddress, unmapped } from '../base/address/address.ts'
import { StackError } from '../base/errors.ts'
import { checkKnownKeys } from '../base/text/did-you-mean.ts'

export type Fields = Readonly<Record<string, unknown>>

/** Checks that an argument is an object with only the `known` fields. @throws StackError `ERR_BAD_ARGUMENT` */
export function fields(command: string, argument: unknown, known: readonly string[]): Fields {
  if (argument === undefined || argument === null) return {}
  if (typeof argument !== 'object' || Array.isArray(argument))
    throw new StackError('ERR_BAD_ARGUMENT', `${command}: the argument is an object`)
  checkKnownKeys(command, argument, known, 'ERR_BAD_ARGUMENT', 'field')
  return argument as Fields
}

export function integer(command: string, name: string, value: unknown, min: number, max: number): number {
  if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max) return value
  throw new StackError('ERR_BAD_ARGUMENT', `${command}: ${name} is an integer from ${min} to ${max}`)
}

export function flag(argument: Fields, name: string, otherwise: boolean): boolean {
  const value = argument[name]
  if (value === undefined) return otherwise
  if (typeof value === 'boolean') return value
  throw new StackError('ERR_BAD_ARGUMENT', `${name} is true or false`)
}

/** Parses an address. A v4-mapped address becomes its IPv4 address. @throws StackError `ERR_BAD_ADDRESS` */
export function addressArgument(command: string, text: unknown): IpAddress {
  const address = typeof text === 'string' ? parseAddress(text) : null
  if (address === null)
    throw new StackError('ERR_BAD_ADDRESS', `${command}: ${JSON.stringify(text)} is not an IP address`)
  return unmapped(address)
}
