/** Calls a name at all of its addresses, as RFC 8305 ("Happy Eyeballs") describes. */

/** Time that an attempt has before the next one begins beside it, in ms (RFC 8305 §5). */
const ATTEMPT_DELAY_MS = 250
/** Most addresses of one name that are tried. */
const ADDRESSES_MAX = 16
/** Errors that only say that this host lacks the address's family or network. */
const NO_ROUTE_CODES: readonly unknown[] = ['ERR_NETWORK_UNREACHABLE', 'ENETUNREACH', 'EADDRNOTAVAIL']

export interface AddressDialer<T> {
  /** @param signal - also aborted when another attempt has won */
  attempt(address: string, signal: AbortSignal): Promise<T>
  /** Closes the result of an attempt that succeeded second. */
  discard?(extra: NoInfer<T>): void
  /** A delay on the caller's clock. Without it, an attempt begins only when the one before has failed. */
  wait?(ms: number): Promise<unknown>
}

/**
 * @param addresses - at least one, the preferred one first
 * @throws the error of the first address that has a route, if all fail
 */
export async function raceAddresses<T>(
  addresses: readonly string[],
  caller: AddressDialer<T>,
  signal: AbortSignal,
): Promise<T> {
  if (addresses.length === 1) return caller.attempt(addresses[0]!, signal)
  const pending = new Set<AbortController>()
  const attempts: Promise<T>[] = []
  let isWon = false
  for (const address of interleaveFamilies(addresses).slice(0, ADDRESSES_MAX)) {
    const lost = new AbortController()
    pending.add(lost)
    const attempt = caller.attempt(address, AbortSignal.any([signal, lost.signal])).then(connection => {
      if (isWon) caller.discard?.(connection)
      isWon = true
      pending.delete(lost)
      for (const other of pending) other.abort()
      return connection
    })
    attempts.push(attempt)
    await Promise.race([Promise.any(attempts), attempt, caller.wait?.(ATTEMPT_DELAY_MS) ?? attempt]).catch(
      () => {},
    )
    if (isWon || signal.aborted) break
  }
  return Promise.any(attempts).catch(({ errors }: AggregateError) => {
    throw errors.find(error => !NO_ROUTE_CODES.includes(error?.code)) ?? errors[0]
  })
}

/** RFC 8305 §4: the families take turns, so that a broken one costs only one delay. */
function interleaveFamilies(addresses: readonly string[]): string[] {
  const first = addresses.filter(address => address.includes(':') === addresses[0]!.includes(':'))
  const second = addresses.filter(address => !first.includes(address))
  return addresses.flatMap((_, i) => [first[i] ?? [], second[i] ?? []].flat())
}
