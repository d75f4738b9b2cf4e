import { StackError } from '../base/errors.ts'
import { didYouMean } from '../base/text/did-you-mean.ts'
import { type PacketAddress, packetAddress } from './address.ts'

/**
 * Reads and validates the options of a module. The module's `open` function receives one. Its methods throw
 * `ERR_BAD_CONFIG` for an invalid value.
 */
export class PacketModuleOptions {
  /** All options, as they were given. */
  readonly given: Readonly<Record<string, unknown>>
  /**
   * The addresses and integers that were read, for display. Other values are omitted because they may be secrets.
   * @kept
   */
  readonly shown: Record<string, unknown> = {}
  private readonly known: string[] = []
  private readonly module: string

  constructor(module: string, given: unknown, former?: PacketModuleOptions) {
    this.module = module
    if (typeof (given ?? {}) !== 'object' || Array.isArray(given)) this.refuse('the options must be a map')
    this.given = { ...former?.given, ...(given as object) }
  }

  /** Returns an option as it was given, without validating it. */
  value(key: string): unknown {
    if (typeof key !== 'string') throw new TypeError(`the name of an option must be text, not ${String(key)}`)
    this.known.push(key)
    return this.given[key]
  }

  /**
   * Returns an option that must be an integer from `min` to `max`.
   * @param fallback - the default; without one, the option is required
   */
  integer(key: string, min: number, max: number, fallback?: number): number {
    const value = this.value(key) ?? fallback
    if (
      ![min, max].every(limit => limit === undefined || (typeof limit === 'number' && !Number.isNaN(limit)))
    )
      throw new TypeError(`the limits of "${key}" must be numbers, as in options.integer('port', 1, 65_535)`)
    if (typeof value !== 'number' || !Number.isInteger(value) || value < min || value > max)
      this.refuse(`"${key}" must be a whole number from ${min} to ${max}`)
    this.shown[key] = value
    return value
  }

  /**
   * Returns an option that must be an IP address, or one address of each family. Two addresses are given as a list, or
   * separated by a comma.
   * @param like - an address whose families the option must have too
   */
  address(key: string, like?: PacketAddress | string): PacketAddress {
    if (typeof like === 'string') like = packetAddress(like)
    const value = this.value(key)
    let address: PacketAddress
    try {
      address = packetAddress(...(String(value ?? '').match(/[^,\s]+/g) ?? []))
    } catch (error) {
      this.refuse(`"${key}" must be an IP address, or one of each family: ${(error as Error).message}`)
    }
    if (like !== undefined && familiesOf(like) !== familiesOf(address))
      this.refuse(`"${key}" must have ${familiesOf(like)}, like the address that it goes with`)
    this.shown[key] = value
    return address
  }

  /** Throws `ERR_BAD_CONFIG` with the module's name and `text`. */
  refuse(text: string): never {
    throw new StackError('ERR_BAD_CONFIG', `${this.module}: ${text}`)
  }

  /** Throws `ERR_BAD_CONFIG` if an option was given that the module has not read. @kept */
  refuseUnknown(): void {
    for (const key of Object.keys(this.given))
      if (!this.known.includes(key)) this.refuse(`unknown option "${key}"; ${didYouMean(key, this.known)}`)
  }
}

const familiesOf = ({ v4, v6 }: PacketAddress): string =>
  v4 === null ? 'IPv6 only' : v6 === null ? 'IPv4 only' : 'IPv4 and IPv6'
