/** Finds the driver that a link names, and checks that it suits the link. Opens nothing. */
import { StackError } from '../../stack/base/errors.ts'
import { suggestion } from '../../stack/base/text/did-you-mean.ts'
import { isPromise, shown } from '../../stack/base/user-code.ts'
import { checkResult } from '../../stack/checks/code-failure.ts'
import { type AnyDriver, type AnyModule, isDriver } from '../../stack/streams/module.ts'
import type { Registry } from '../../stack/streams/registry.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { BUILT_IN_DRIVERS } from '../config/own-link.ts'
import { isOwnDriver } from './is-own-driver.ts'

/** The keys of a link that concern its driver. */
export interface DriverUse {
  readonly module: string
  readonly options?: unknown
  readonly lower: readonly string[]
}

/** @param runtime - null in a dry run @throws StackError `ERR_BAD_CONFIG` */
export function checkDriverFits(
  { options, lower }: DriverUse,
  info: AnyModule,
  runtime: Runtime | null,
): asserts info is AnyDriver {
  const refuse = (text: string): never => {
    throw new StackError('ERR_BAD_CONFIG', `${info.name} ${text}`)
  }
  if (!isDriver(info)) return refuse('is a module, not a driver: list it under "modules" of a link')
  if (!isOwnDriver(info)) refuse('is no driver for links')
  if (info.isTunnel && lower.length > 0)
    refuse('is a tunnel, whose packets follow the routes: remove "lower"')
  if (info.lower === undefined && lower.length > 0)
    refuse('is no multiplexor, so it has no lower links: remove "lower"')
  if (info.lower !== undefined && lower.length === 0)
    refuse('is a multiplexor: name the links that it uses, as in "lower: [eth0, eth1]"')
  const result: unknown = info.checkOptions?.(options)
  if (runtime !== null) checkResult(runtime, info, 'checkOptions', result)
  // A dry run has no log. The node calls the hook again, and reports this.
  else if (isPromise(result)) result.then(undefined, () => {})
}

/** A link's use of its lower links. */
export interface LowerClaim {
  /** Name of the link. */
  readonly link: string
  /** Name of its driver. Each driver has its own keys. */
  readonly driver: string
  /** Null if the driver needs the lower links for itself. */
  readonly key: number | null
}

/** @throws StackError `ERR_BAD_CONFIG` */
export function claimOf(
  link: string,
  { options }: Pick<DriverUse, 'options'>,
  { name: driver, lower }: AnyDriver,
): LowerClaim {
  if (lower?.key === undefined && lower?.keyOf === undefined) return { link, driver, key: null }
  if (lower.key === undefined || lower.keyOf === undefined)
    throw new StackError('ERR_BAD_CONFIG', `${driver} needs both "lower.key" and "lower.keyOf"`)
  const key = lower.key(options)
  if (Number.isSafeInteger(key)) return { link, driver, key }
  throw new StackError('ERR_BAD_CONFIG', `${driver}: "key" must return a whole number, not ${shown(key)}`)
}

/** @param others - the claims of the other links on that lower link @throws StackError `ERR_BAD_CONFIG` */
export function checkClaim(lower: string, { driver, key }: LowerClaim, others: readonly LowerClaim[]): void {
  const conflict = others.find(
    one => key === null || one.key === null || (one.driver === driver && one.key === key),
  )
  if (conflict === undefined) return
  throw new StackError(
    'ERR_BAD_CONFIG',
    key === null || conflict.key === null
      ? `${lower} is a lower link of ${conflict.link} already; links share one only if their drivers have "key" and "keyOf"`
      : `the key ${key} on ${lower} is taken by the link ${conflict.link}: give each link its own`,
  )
}

/** @throws StackError `ERR_NOT_FOUND`, `ERR_BAD_CONFIG` */
export function findDriver(registry: Registry, use: DriverUse, runtime: Runtime | null = null): AnyDriver {
  if (!registry.has(use.module)) {
    const known = [...BUILT_IN_DRIVERS, ...registry.names().filter(name => isOwnDriver(registry.find(name)))]
    throw new StackError('ERR_NOT_FOUND', `no driver named "${use.module}"${suggestion(use.module, known)}`, {
      hint: `known: ${known.join(', ')}; list the file of another one under "modules"`,
    })
  }
  const info = registry.find(use.module)
  checkDriverFits(use, info, runtime)
  return info
}
