/**
 * All of a node's work on passwords, for etcd's interface and for logins: bounded in parallel, with guessing slowed
 * down. A login with an unknown name takes as long as one with a known name.
 */

import type { Awaitable } from '../../../../distributed/rpc/stub-types.ts'
import type { PasswordHash, UserRecord } from '../../../../distributed/store/protocol/store-types.ts'
import { isValidName } from '../../../../distributed/store/users/records.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import type { Runtime } from '../../../../stack/streams/runtime.ts'
import { LoginThrottle, networkOf } from './login-throttle.ts'
import { hashPassword, isPassword, type Scrypt, scryptOf } from './passwords.ts'

/** Most hashes at once. Node's thread pool has four threads, and the disk needs some of them. */
const CONCURRENCY = 2
/** Most attempts that wait for their turn: in all, and from one address. */
const WAITING_MAX = 1_024
const WAITING_PER_ADDRESS_MAX = 128

/** An attempt that was refused before its password was checked. */
export class TooManyAttempts extends StackError {
  readonly waitSeconds: number

  constructor(waitMs: number) {
    const seconds = Math.ceil(waitMs / 1_000)
    super('ERR_BUSY', 'too many attempts to log in; the password was not checked', {
      hint: `try again in ${seconds} s`,
    })
    this.waitSeconds = seconds
  }
}

export interface LoginAttempt {
  readonly name: string
  readonly password: string
  /** The client's IP address. */
  readonly address: string
}

const verifiers = new WeakMap<Runtime, PasswordVerifier>()

export class PasswordVerifier {
  private readonly runtime: Runtime
  private readonly derive: Scrypt
  private readonly throttle = new LoginThrottle()
  /** Waiting attempts by address. Addresses take turns, so a flood from one delays the others little. */
  private readonly waiting = new Map<string, (() => void)[]>()
  private waitingCount = 0
  private running = 0

  constructor(runtime: Runtime, derive = scryptOf(runtime)) {
    this.runtime = runtime
    this.derive = derive
  }

  static forRuntime(runtime: Runtime): PasswordVerifier {
    if (!verifiers.has(runtime)) verifiers.set(runtime, new PasswordVerifier(runtime))
    return verifiers.get(runtime)!
  }

  /** @throws TooManyAttempts */
  hash(password: string, address: string): Promise<PasswordHash> {
    return this.withSlot(address, () => hashPassword(this.derive, this.runtime.identity, password))
  }

  /**
   * @param find - returns the current record of the attempt's user
   * @returns the user; null if the name or the password is wrong
   * @throws TooManyAttempts
   */
  async check(
    attempt: LoginAttempt,
    find: () => Awaitable<UserRecord | undefined>,
  ): Promise<UserRecord | null> {
    const { password, address } = attempt
    // Invalid names share one counter, which bounds the size of the table's keys.
    const name = isValidName(attempt.name) ? attempt.name : ''
    this.refuseIfEarly(name, address)
    return this.withSlot(address, async () => {
      // Check again: attempts that were ahead in the queue may have failed.
      this.refuseIfEarly(name, address)
      const user = await find()
      if (await isPassword(this.derive, user?.password ?? null, password)) {
        this.throttle.succeeded(name, address)
        return user!
      }
      this.throttle.failed(name, address, this.nowMs)
      this.runtime.event(
        'warn',
        'login.failed',
        `wrong name or password for ${JSON.stringify(name)} from ${address}`,
      )
      return null
    })
  }

  private get nowMs(): number {
    return this.runtime.clock.now() / 1_000
  }

  private refuseIfEarly(name: string, address: string): void {
    const waitMs = this.throttle.waitMs(name, address, this.nowMs)
    if (waitMs > 0) throw new TooManyAttempts(waitMs)
  }

  private async withSlot<T>(address: string, action: () => Promise<T>): Promise<T> {
    if (this.running < CONCURRENCY) this.running++
    else await this.wait(networkOf(address))
    try {
      return await action()
    } finally {
      this.startNext()
    }
  }

  private wait(network: string): Promise<void> {
    const queue = this.waiting.get(network) ?? []
    if (this.waitingCount >= WAITING_MAX || queue.length >= WAITING_PER_ADDRESS_MAX)
      throw new TooManyAttempts(1_000)
    this.waiting.set(network, queue)
    this.waitingCount++
    return new Promise(resolve => queue.push(resolve))
  }

  private startNext(): void {
    const [first] = this.waiting
    if (first === undefined) return void this.running--
    const [network, queue] = first
    this.waiting.delete(network)
    if (queue.length > 1) this.waiting.set(network, queue)
    this.waitingCount--
    queue.shift()!()
  }
}
