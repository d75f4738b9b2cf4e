/**
 * Modules and drivers by name, and the modules pushed automatically when a driver opens: fmodsw, cdevsw and
 * autopush(8).
 */
import { StackError } from '../base/errors.ts'
import { noConnections, portProblem } from './autopush-port.ts'
import type { AnyDriver, AnyModule, FaultPolicy } from './module.ts'

const NAME = /^[a-z][a-z0-9-]{0,31}$/
const REGISTRY_MAX = 1_024

/** @throws StackError `ERR_BAD_ARGUMENT` */
export function mustBeName(noun: string, name: string): void {
  if (!NAME.test(name))
    throw new StackError(
      'ERR_BAD_ARGUMENT',
      `bad ${noun} name "${name}": lower case, digits and dashes, 1 to 32`,
    )
}

/** A module to push, with its options. */
export interface PushSpec {
  readonly module: string
  readonly options?: unknown
  /** Overrides the module's own `onFault`. */
  readonly onFault?: FaultPolicy | undefined
}

/** A module to push on the new streams of a driver. */
export interface AutopushSpec extends PushSpec {
  /**
   * Limits the module to the connections whose server has this port, or one of these ports. That is the local port of
   * an accepted connection, and the remote port of a client.
   */
  readonly port?: number | readonly number[] | undefined
}

const NO_PUSHES: readonly AutopushSpec[] = []

/**
 * The modules and drivers that a stack knows by name, available as `runtime.registry`. It also lists the modules that
 * are pushed automatically when a driver opens.
 */
export class Registry {
  private readonly modules = new Map<string, AnyModule>()
  private readonly autopushes = new Map<string, readonly AutopushSpec[]>()

  /**
   * Adds a module or driver under its name.
   * @throws StackError `ERR_BAD_ARGUMENT` for a bad name or water marks, `ERR_ADDR_IN_USE` if the name is taken
   */
  register(info: AnyModule): void {
    mustBeName('module', info.name)
    if (!(info.hiwat > 0 && info.lowat >= 0 && info.lowat <= info.hiwat)) {
      throw new StackError(
        'ERR_BAD_ARGUMENT',
        `module ${info.name}: water marks must be 0 <= lowat <= hiwat, hiwat > 0`,
      )
    }
    if (this.modules.has(info.name))
      throw new StackError('ERR_ADDR_IN_USE', `a module named ${info.name} is registered already`)
    if (this.modules.size >= REGISTRY_MAX)
      throw new StackError('ERR_NO_BUFFERS', 'too many modules are registered')
    this.modules.set(info.name, info)
  }

  /** Removes a name. Instances that are already open keep running. */
  unregister(name: string): void {
    this.modules.delete(name)
  }

  /** Whether a module or driver has this name. */
  has(name: string): boolean {
    return this.modules.has(name)
  }

  /**
   * Returns the module or driver with this name.
   * @throws StackError `ERR_NOT_FOUND`, listing the registered modules
   */
  find(name: string): AnyModule {
    const info = this.modules.get(name)
    if (info !== undefined) return info
    throw new StackError('ERR_NOT_FOUND', `no module named "${name}"`, {
      hint: `known: ${this.names().join(', ') || 'none'}`,
    })
  }

  /** Returns the names of all modules and drivers. */
  names(): string[] {
    return [...this.modules.keys()].sort()
  }

  /**
   * Sets the modules that are pushed, in order, whenever this driver opens. An empty list clears the setting.
   * @throws StackError `ERR_BAD_CONFIG` for a `port` that is invalid, or on a driver without connections
   */
  setAutopush(driver: string, specs: readonly AutopushSpec[]): void {
    const info = this.modules.get(driver) as AnyDriver | undefined
    const driverProblem = info?.isConnectionless ? noConnections(driver) : null
    for (const { module, port } of specs) {
      const problem = port === undefined ? null : (portProblem(port) ?? driverProblem)
      if (problem !== null) throw new StackError('ERR_BAD_CONFIG', `autopush of ${module}: ${problem}`)
    }
    if (specs.length === 0) this.autopushes.delete(driver)
    else this.autopushes.set(driver, specs)
  }

  /** Returns the modules that are pushed whenever this driver opens. */
  autopush(driver: string): readonly AutopushSpec[] {
    return this.autopushes.get(driver) ?? NO_PUSHES
  }
}
