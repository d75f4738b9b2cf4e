/**
 * Runs code as libuv runs a read: outside any of Node's callbacks. Node runs ticks and promises whenever its outermost
 * callback returns. So only from here do they run between the callbacks that one read causes, such as those for the
 * frames of HTTP/2.
 */
import { AsyncResource, executionAsyncId, executionAsyncResource } from 'node:async_hooks'
import { EventEmitter } from 'node:events'
import { nextTick } from 'node:process'
import { closeKey, closeNewHandle } from './node-handle.ts'
import { whileReplaced } from './while-replaced.ts'

type Call = (this: unknown, ...args: unknown[]) => unknown

let waiting: (() => void)[] = []
/** Number of guarded calls on the call stack; -1 while no action runs. */
let depth = -1
/** Whether {@link runTicks} is pending or running. */
let areTicksGuarded = false

/**
 * Runs `action` at the end of this pass of the event loop. It must not call Node's C++ side from within an async
 * scope: Node checks that none is open when it runs ticks.
 */
export function outsideCallbacks(action: () => void): void {
  // Node reads a closed handle's callback before it enters it, so a getter runs outside.
  if (waiting.push(action) === 1) Object.defineProperty(closeNewHandle(), closeKey(), ON_CLOSE)
}

const noop = (): void => {}

const ON_CLOSE = {
  get(): () => void {
    const actions = waiting
    waiting = []
    depth = 0
    whileReplaced(process, 'nextTick', guardTicks, () =>
      whileReplaced(EventEmitter.prototype, 'emit', guardEvents, () => {
        for (const action of actions) runGuarded(action)
      }),
    )
    depth = -1
    return noop
  },
}

/**
 * Makes an exception an uncaught one. With our JavaScript below the C++ side, V8 would not report it, and the C++
 * side's next callback would discard it. So ticks and events are guarded while actions run.
 */
function report(error: unknown): void {
  queueMicrotask(() => {
    throw error
  })
}

/** @returns false if `action` threw */
function runGuarded(action: () => void): boolean {
  try {
    action()
    return true
  } catch (error) {
    report(error)
    return false
  }
}

/** Puts {@link runTicks} before the ticks that the running callback is about to queue, by whichever function. */
function guardNextTicks(): void {
  if (depth < 0 || areTicksGuarded) return
  areTicksGuarded = true
  nextTick(runTicks)
}

/** Runs all further ticks and promises in Node's place, where their exceptions can be caught. */
function runTicks(): void {
  if (depth >= 0) {
    const runAll = Reflect.get(process, '_tickCallback') ?? noop
    depth++
    while (!runGuarded(runAll));
    depth--
  }
  areTicksGuarded = false
}

/** A program may keep a function that it got meanwhile, so each original has one replacement, which stays right. */
function cached(make: (original: Call) => Call): (original: Call) => Call {
  const cache = new WeakMap<Call, Call>()
  return original => cache.get(original) ?? cache.set(original, make(original)).get(original)!
}

const guardTicks = cached(original => (...args) => {
  guardNextTicks()
  return original(...args)
})

const guardEvents = cached(
  emit =>
    function (...args) {
      if (depth !== 0) return emit.apply(this, args)
      guardNextTicks()
      depth++
      try {
        return emit.apply(this, args)
      } catch (error) {
        if (isMicrotask()) throw error
        report(error)
        return true
      } finally {
        depth--
      }
    },
)

/** In a microtask the caller is the program, which may catch the exception. V8 reports it otherwise. */
function isMicrotask(): boolean {
  if (executionAsyncId() === 0) return true
  const resource = executionAsyncResource()
  return resource instanceof Promise || resource instanceof AsyncResource
}
