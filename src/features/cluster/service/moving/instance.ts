/** One instance of a service on a node: starts from its predecessor's state, and saves state for its successor. */

import { within } from '../../../../distributed/base/serial-task.ts'
import type { SocketHost } from '../../../../distributed/rpc/index.ts'
import type { SavedSession } from '../../../../distributed/rpc/server/saved-sessions.ts'
import { RpcServer } from '../../../../distributed/rpc/server/server.ts'
import type { RpcService } from '../../../../distributed/rpc/stub-types.ts'
import type { StoreClient } from '../../../../distributed/store/client/client.ts'
import type { RenewedLease } from '../../../../distributed/store/lease/lease.ts'
import { checkHealth } from '../../../../node/services/declaration.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { after, milliseconds } from '../../../../stack/base/time.ts'
import { Timer } from '../../../../stack/base/timers.ts'
import type { Names } from '../../../naming/service/names.ts'
import type { Registration } from '../../../naming/service/registration.ts'
import { STATE_BYTES, type State } from './moving-types.ts'
import type { ServiceContext, ServiceModule, StartedService } from './service.ts'
import { Tenure } from './tenure.ts'

/** Timeout for saving, in ms. Shorter than a node's timeout for closing the service. */
const SAVE_MS = 8_000

export interface InstancePlace {
  /** Name of the service. */
  readonly name: string
  readonly node: string
  readonly module: ServiceModule
  readonly host: SocketHost
  readonly names: Names
  /** Port to listen on; 0 for any free port. */
  readonly port: number
  readonly onEvent: (level: 'info' | 'warn' | 'error', event: string, text: string) => void
}

/** Time that running calls get to finish when the service moves, in ms. */
const GRACE_MS = 5_000
/** Longest wait for the store to note that an instance is leaving, in ms. */
const LEAVING_MS = 2_000
/** Longest wait for a service's `close()`, in ms. The next instance starts only afterwards. */
const CLOSE_MS = 5_000

export class ServiceInstance {
  readonly number: bigint
  private readonly context: InstancePlace
  private readonly lease: RenewedLease
  private readonly tenure: Tenure
  private readonly started: StartedService
  private server: RpcServer | null = null
  private registration: Registration | null = null
  private ending: Promise<void> | null = null

  private constructor(
    context: InstancePlace,
    number: bigint,
    lease: RenewedLease,
    tenure: Tenure,
    started: StartedService,
  ) {
    this.context = context
    this.number = number
    this.lease = lease
    this.tenure = tenure
    this.started = started
  }

  /**
   * @param number - the revision at which this node has made the key `running`
   * @param lease - the lease; no other node runs the service while it lasts
   * @throws the module's exception; StackError `ERR_NOT_SUPPORTED` the module is too old for the state
   */
  static async start(
    instanceContext: InstancePlace,
    store: StoreClient,
    number: bigint,
    lease: RenewedLease,
    state: State | null,
  ): Promise<ServiceInstance> {
    const { module, host, names, name } = instanceContext
    const { stateVersion = 1 } = module
    if (state !== null && state.stateVersion > stateVersion)
      throw new StackError(
        'ERR_NOT_SUPPORTED',
        `the state of ${name} has version ${state.stateVersion}, and this module knows ${stateVersion}`,
        { hint: 'install the newer module there first' },
      )
    const tenure = new Tenure(name, store, number, lease)
    const context: ServiceContext = {
      host,
      names,
      store: tenure.store,
      number,
      signal: tenure.signal,
      state: state?.bytes ?? null,
      stateVersion: state?.stateVersion ?? stateVersion,
    }
    let started: StartedService
    try {
      started = await module.start(context)
    } catch (error) {
      tenure.end()
      throw error
    }
    const instance = new ServiceInstance(instanceContext, number, lease, tenure, started)
    if (Array.isArray(started?.services)) return instance
    await instance.end()
    throw new StackError('ERR_BAD_CONFIG', `start() of ${name} returns no services`, {
      hint: 'return { services: [...] }, with what the ...Service() functions of the generated file give',
    })
  }

  /**
   * Starts accepting calls, and registers the service's name.
   * @param sessions - the client sessions of the previous instance
   */
  async open(sessions: readonly SavedSession[]): Promise<void> {
    const { host, names, name, node, port, onEvent } = this.context
    const server = new RpcServer(host, {
      onError: (error, where) => onEvent('warn', 'service.error', `${name}: ${where}: ${errorText(error)}`),
    })
    this.server = server
    for (const service of this.started.services) server.add(this.fenced(service))
    server.takeOver(sessions)
    const [at] = await server.listen({ port })
    this.registration = await names.register(name, { name: node, port: at!.port })
  }

  /**
   * Fences the handlers, so that a process that was paused too long does not run a call that another instance may have
   * run.
   */
  private fenced(service: RpcService): RpcService {
    const { lease } = this
    const handlers = service.handlers.map(handler => ({
      procedure: handler.procedure,
      handle: (argument: unknown, context: Parameters<typeof handler.handle>[1]) => {
        lease.check()
        return handler.handle(argument, context)
      },
    }))
    return { ...service, handlers }
  }

  /** Accepts no more calls. Calls already received are run and answered; clients then look for the next instance. */
  async stopAccepting(): Promise<readonly SavedSession[]> {
    const { server, registration } = this
    // Make clients wait for the next instance. If the store is unavailable, the update is sent once the store is back.
    const leaving = registration?.update({ health: 'leaving' }).catch(() => {})
    await within(this.context.host.runtime, LEAVING_MS, Promise.resolve(leaving))
    const sessions = (await server?.handOver({ graceMs: GRACE_MS })) ?? []
    void registration?.close().catch(() => {})
    return sessions
  }

  /**
   * Saves the service's state. Call it after {@link stopAccepting}.
   * @throws any error from the service; StackError `ERR_MSG_TOO_LONG`
   */
  async save(): Promise<State | null> {
    const { started, context } = this
    if (started.save === undefined) return null
    const bytes = await this.withSaveTimeout(Promise.resolve(started.save()))
    const { name, module } = context
    if (!(bytes instanceof Uint8Array))
      throw new StackError('ERR_BAD_ARGUMENT', `save() of ${name} returns no Uint8Array`)
    if (bytes.length > STATE_BYTES)
      throw new StackError(
        'ERR_MSG_TOO_LONG',
        `the state of ${name} has ${bytes.length} bytes, and ${STATE_BYTES} are allowed`,
        { hint: 'keep what is large in the store, or in files' },
      )
    return { stateVersion: module.stateVersion ?? 1, bytes }
  }

  /** Limits the time for saving, because the service cannot be called meanwhile. */
  private withSaveTimeout<T>(saving: Promise<T>): Promise<T> {
    const { clock, timers } = this.context.host.runtime
    return new Promise((resolve, reject) => {
      const late = new Timer(() =>
        reject(new StackError('ERR_TIMED_OUT', `save() did not end within ${SAVE_MS / 1_000} s`)),
      )
      timers.arm(late, after(clock.now(), milliseconds(SAVE_MS)))
      saving.then(resolve, reject).finally(() => timers.cancel(late))
    })
  }

  health(): string | null {
    return checkHealth(() => this.started.health?.())
  }

  /** Tells the service to stop, as soon as it is certain that it will not go on here. */
  abort(): void {
    this.tenure.abort()
  }

  /** Ends as if its process had died: peers are not notified. */
  abandon(): void {
    void this.server?.close()
  }

  /** Stops the instance for good, whatever it is doing. Its `close()` can still write, if the lease lasts. */
  end(): Promise<void> {
    this.ending ??= this.stop()
    return this.ending
  }

  private async stop(): Promise<void> {
    const { name, host, onEvent } = this.context
    void this.registration?.close().catch(() => {})
    void this.server?.close()
    this.tenure.abort()
    let problem: string | null = `it did not end within ${CLOSE_MS / 1_000} s`
    const close = async (): Promise<void> => {
      try {
        await this.started?.close?.()
        problem = null
      } catch (error) {
        problem = errorText(error)
      }
    }
    await within(host.runtime, CLOSE_MS, close())
    this.tenure.end()
    if (problem !== null) onEvent('warn', 'service.error', `${name}: close(): ${problem}`)
  }
}

export const errorText = (error: unknown): string => (error instanceof Error ? error.message : String(error))
