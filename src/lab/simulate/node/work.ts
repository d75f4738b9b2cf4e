/** Turns the work of other threads into jobs of the driver. A hook sees all asynchronous work, and refuses the unknown. */
import { AsyncResource, createHook } from 'node:async_hooks'
import fs from 'node:fs'
import { MessagePort, Worker } from 'node:worker_threads'
import { isChangingCall, isSyncCall } from '../disk/file-calls.ts'
import { copyPartAtEnd, patchFileSteps, writeInSteps } from '../disk/steps.ts'
import { afterSyncTime, watchSends } from '../disk/sync-time.ts'
import { activeDriver } from '../driver.ts'
import { type CallEnd, currentIncarnation, type ProgramIncarnation } from '../incarnation.ts'
import { fsBinding, fsOwners, WORK } from '../internals.ts'
import type { Patches, Replacement, Untyped } from '../patches.ts'
import { closeFilesAtEnd } from './descriptors.ts'
import { patchGuards, refuse } from './guards.ts'
import { guardImmediate } from './timers.ts'

const queuedRequests = new WeakSet<object>()

export function patchWork(patches: Patches): void {
  patchGuards(patches)
  closeFilesAtEnd(patches)
  for (const owner of fsOwners)
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(owner)))
      if (value && /^(?!constructor)[a-z]/.test(name)) patches.swap(owner, name, fileCall(name))
  patchFileSteps(patches)
  watchSends(patches)
  patches.swap(fsBinding.fileHandle, 'close', promised('fs.close'))
  for (const name of ['compile', 'instantiate'])
    patches.swap(Reflect.get(globalThis, 'WebAssembly'), name, promised(`WebAssembly.${name}`))
  // Native code would read the Blob's file unseen.
  patches.swap(
    fs,
    'openAsBlob',
    async (_, [path, options]) => new Blob([await fs.promises.readFile(path)], options),
  )
  patches.swap(MessagePort.prototype, 'postMessage', function (incarnation, args, original) {
    activeDriver?.noteBusy(incarnation)
    return original.apply(this, args)
  })
  // The thread of `module.register` is referenced while it has requests, and the last may be that of any context.
  const { unref } = Worker.prototype
  patches.swap(Worker.prototype, 'ref', function (incarnation, _, original) {
    if (WORK.isLoaderThread(this)) activeDriver?.freezes.set(this, `an import() of ${incarnation.name}`)
    original.call(this)
  })
  patches.set(Worker.prototype, 'unref', function (this: Worker) {
    activeDriver?.freezes.delete(this)
    unref.call(this)
  })
  const hook = createHook({ init: onResource, trackPromises: false }).enable()
  patches.onUndo(() => hook.disable())
}

function onResource(_id: number, type: string, _trigger: number, resource: Untyped): void {
  if (type === 'PROMISE' || type === 'TickObject') return
  const incarnation = currentIncarnation()
  if (type === 'Immediate' && incarnation) guardImmediate(incarnation, resource)
  // An open port would keep the test runner's process alive.
  if (type === 'MESSAGEPORT' && incarnation?.node) incarnation.onEnd(() => resource.close())
  if (activeDriver === undefined) return
  if (type === 'Immediate') activeDriver.noteBusy(incarnation)
  else if (WORK.withImmediates.test(type)) activeDriver.quietTurns = 2
  else if (incarnation === undefined || resource instanceof AsyncResource || WORK.harmless.test(type)) return
  else if (WORK.jobs.test(type) && WORK.run in resource) queueJob(incarnation, type, resource)
  else if (WORK.files.test(type)) queueMicrotask(() => followRequest(incarnation, type, resource))
  else if (type === 'ZLIB') queueZlib(incarnation, resource)
  else {
    refuse(incarnation, type)
    WORK.disarm(resource)
  }
}

function promised(description: string): Replacement {
  return function (incarnation, args, original) {
    const result = original.apply(this, args)
    result.catch(() => {})
    return activeDriver?.queuePromise(incarnation, description, () => result) ?? result
  }
}

/** Queues work that ends by calling `request[key]`. */
function queueRequest(
  incarnation: ProgramIncarnation,
  description: string,
  request: Untyped,
  key: string,
  start: () => unknown,
): void {
  const callback = AsyncResource.bind(request[key], description, request)
  queuedRequests.add(request)
  activeDriver?.queue(incarnation, description, finish => {
    request[key] = (...results: unknown[]) => {
      // All calls of stat share one array.
      const own = results.map(each =>
        each instanceof Float64Array || each instanceof BigInt64Array ? each.slice() : each,
      )
      finish(() => callback(...own))
    }
    try {
      const refusal = start()
      if (refusal instanceof Error) throw refusal
    } catch (error) {
      request[key](error)
    }
  })
}

/** Makes a call of the binding, and reports its outcome to `end` before the program sees it. */
function callAndReport(call: () => Untyped, args: Untyped[], request: Untyped, end: CallEnd): Untyped {
  if (request) {
    const done = request[WORK.onFileDone]
    request[WORK.onFileDone] = (error: unknown, ...results: unknown[]) => {
      end(error ? undefined : { result: results[0] })
      done(error, ...results)
    }
    return call()
  }
  const succeed = (result: unknown): unknown => {
    // Some synchronous calls put their error into the last argument.
    end(args.at(-1)?.errno === undefined ? { result } : undefined)
    return result
  }
  const fail = (error: unknown): never => {
    end()
    throw error
  }
  try {
    return args.includes(fsBinding.usePromises) ? call().then(succeed, fail) : succeed(call())
  } catch (error) {
    return fail(error)
  }
}

/** Queues a host's sync. It covers the changes before its start, and makes them durable only when its time is over. */
function queueSync(
  incarnation: ProgramIncarnation,
  description: string,
  request: Untyped,
  call: () => Untyped,
  begin: () => CallEnd | undefined,
): Promise<void> | undefined {
  let end: CallEnd | undefined
  const start = (): Untyped => {
    end = begin()
    return call()
  }
  const complete = (error: unknown, done: (error: unknown) => void): void =>
    afterSyncTime(incarnation, () => {
      end?.(error ? undefined : { result: undefined })
      done(error)
    })
  if (request) {
    const done = request[WORK.onFileDone].bind(request)
    request[WORK.onFileDone] = (error: unknown) => complete(error, done)
    return void queueRequest(incarnation, description, request, WORK.onFileDone, start)
  }
  return new Promise((resolve, reject) => {
    activeDriver!.queuePromise(incarnation, description, start).then(
      () => complete(null, () => resolve()),
      error => complete(error, reject),
    )
  })
}

function fileCall(name: string): Replacement {
  const description = `fs.${name}`
  return function (incarnation, args, original) {
    const call = (): Untyped => original.apply(this, args)
    if (activeDriver === undefined) return call()
    const request = args.find(each => each instanceof fsBinding.Request)
    const isSynchronous = !request && !args.includes(fsBinding.usePromises)
    const { disks, crashPoints } = incarnation.owner
    if (crashPoints && isChangingCall(name, args)) crashPoints.meet(incarnation, isSynchronous)
    if (!isSynchronous && incarnation.node && isSyncCall(name))
      return queueSync(incarnation, description, request, call, () => disks?.begin(incarnation, name, args))
    const isSlowCopy = name === 'copyFile' && incarnation.hasWorkTime && !isSynchronous
    const cancelPart = isSlowCopy ? copyPartAtEnd(incarnation, args) : undefined
    const start = (): Untyped => {
      cancelPart?.()
      const end = disks?.begin(incarnation, name, args)
      return end ? callAndReport(call, args, request, end) : call()
    }
    if (isSynchronous) return start()
    if (request) return queueRequest(incarnation, description, request, WORK.onFileDone, start)
    return activeDriver.queuePromise(incarnation, description, async () => {
      const result = await start()
      // Node warns or throws when it collects an open handle.
      if (incarnation.node && result instanceof fsBinding.fileHandle.constructor) {
        const close = (): void => void result.close().catch(() => {})
        if (incarnation.isDead) close()
        else incarnation.onEnd(close)
      }
      return result
    })
  }
}

/** Follows a request that has not passed the binding. One with invalid arguments never starts. */
function followRequest(incarnation: ProgramIncarnation, type: string, request: Untyped): void {
  if (queuedRequests.has(request) || activeDriver === undefined) return
  const { freezes } = activeDriver
  const thaw = (): boolean => freezes.delete(request)
  if (WORK.afterOpendir(request, thaw)) freezes.set(request, `fs.opendir of ${incarnation.name}`)
  else if (!request[WORK.onFileDone]) refuse(incarnation, type)
}

/** Queues a job of crypto, or for a whole file. */
function queueJob(incarnation: ProgramIncarnation, type: string, job: Untyped): void {
  const run = job[WORK.run].bind(job)
  job[WORK.run] = () => {
    if (writeInSteps(incarnation, job, error => job[WORK.onJobDone](error))) return
    if (job[WORK.onJobDone]) return queueRequest(incarnation, type, job, WORK.onJobDone, run)
    const result = run()
    return result instanceof Promise ? promised(type)(incarnation, [], () => result) : result
  }
}

/** Compresses in this thread, when the job's turn has come. */
function queueZlib(incarnation: ProgramIncarnation, handle: Untyped): void {
  WORK.deferZlib(handle, write => {
    const bound = AsyncResource.bind(write)
    activeDriver?.queue(incarnation, 'zlib', finish => finish(bound))
  })
}
