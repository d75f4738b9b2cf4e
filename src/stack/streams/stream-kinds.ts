/** Tells sockets and listeners from other streams. Their types are in `transport/`, which this layer cannot import. */
import { isBuiltIn } from './built-in.ts'
import type { AnyQueue } from './module.ts'

type Stream = AnyQueue['stream']

interface DriverEnd {
  readonly names?: unknown
  abort?(): void
  notifyAgain?(): void
}

const endOf = (stream: Stream): DriverEnd => stream.driverState ?? {}

export const isListener = (stream: Stream): boolean => endOf(stream).notifyAgain !== undefined

export function isDatagramSocket(stream: Stream): boolean {
  const { abort, names } = endOf(stream)
  return abort === undefined && names !== undefined && isBuiltIn(stream.driver) && !isListener(stream)
}

/** True for a listener, a datagram socket, and a control stream of a protocol. A lost message corrupts none of them. */
export function outlivesModules(stream: Stream): boolean {
  const { driver } = stream
  const { abort, names } = endOf(stream)
  if (abort !== undefined || !isBuiltIn(driver)) return false
  return names !== undefined || driver.lower !== undefined || isListener(stream)
}

/** A listener announces its connections only once, and a module that failed may have lost that message. */
export const announceAgain = (stream: Stream): void => endOf(stream).notifyAgain?.()
