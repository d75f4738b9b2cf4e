/** Turns the work of other threads into jobs of the driver. A hook sees all asynchronous work, and refuses the unknown. */
import { AsyncResource, createHook } from 'node:async_hooks'
import fs from 'node:fs'
import { MessagePort, Worker } from 'node:worker_threads'
import { activeDriver } from '../driver.ts'
import { fsBinding, fsOwners, WORK } from '../internals.ts'
import { currentLife, type Life } from '../life.ts'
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
      if (value && /^(?!constructor)[a-z]/.test(name)) patches.swap(owner, name, fileCall(`fs.${name}`))
  patches.swap(fsBinding.fileHandle, 'close', promised('fs.close'))
  for (const name of ['compile', 'instantiate'])
    patches.swap(Reflect.get(globalThis, 'WebAssembly'), name, promised(`WebAssembly.${name}`))
  // Native code would read the Blob's file unseen.
  patches.swap(
    fs,
    'openAsBlob',
    async (_, [path, options]) => new Blob([await fs.promises.readFile(path)], options),
  )
  patches.swap(MessagePort.prototype, 'postMessage', function (life, args, original) {
    activeDriver?.noteBusy(life)
    return original.apply(this, args)
  })
  // The thread of `module.register` is referenced while it has requests, and the last may be that of any context.
  const { unref } = Worker.prototype
  patches.swap(Worker.prototype, 'ref', function (life, _, original) {
    if (WORK.isLoaderThread(this)) activeDriver?.freezes.set(this, `an import() of ${life.name}`)
    original.call(this)
  })
  patches.set(Worker.prototype, 'unref', function (this: Worker) {
    activeDriver?.freezes.delete(this)
    unref.call(this)
  })
  const options = { init: onResource, trackPromises: false }
  const hook = createHook(options).enable()
  patches.onUndo(() => hook.disable())
}

function onResource(_id: number, type: string, _trigger: number, resource: Untyped): void {
  if (type === 'PROMISE' || type === 'TickObject') return
  const life = currentLife()
  if (type === 'Immediate' && life) guardImmediate(life, resource)
  // An open port would keep the test runner's process alive.
  if (type === 'MESSAGEPORT' && life?.node) life.onEnd(() => resource.close())
  if (activeDriver === undefined) return
  if (type === 'Immediate') activeDriver.noteBusy(life)
  else if (WORK.withImmediates.test(type)) activeDriver.quietTurns = 2
  else if (life === undefined || resource instanceof AsyncResource || WORK.harmless.test(type)) return
  else if (WORK.jobs.test(type) && WORK.run in resource) queueJob(life, type, resource)
  else if (WORK.files.test(type)) queueMicrotask(() => followRequest(life, resource))
  else if (type === 'ZLIB') queueZlib(life, resource)
  else {
    refuse(life, type)
    WORK.disarm(resource)
  }
}

function promised(what: string): Replacement {
  return function (life, args, original) {
    const result = original.apply(this, args)
    result.catch(() => {})
    return activeDriver?.queuePromise(life, what, () => result) ?? result
  }
}

/** Queues work that ends by calling `request[key]`. */
function queueRequest(life: Life, what: string, request: Untyped, key: string, start: () => unknown): void {
  const callback = AsyncResource.bind(request[key], what, request)
  queuedRequests.add(request)
  activeDriver?.queue(life, what, finish => {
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

function fileCall(what: string): Replacement {
  return function (life, args, original) {
    const start = (): Untyped => original.apply(this, args)
    if (activeDriver === undefined) return start()
    const request = args.find(each => each instanceof fsBinding.Request)
    if (request) return queueRequest(life, what, request, WORK.onFileDone, start)
    if (!args.includes(fsBinding.usePromises)) return start()
    return activeDriver.queuePromise(life, what, async () => {
      const result = await start()
      // Node warns or throws when it collects an open handle.
      if (life.node && result instanceof fsBinding.fileHandle.constructor)
        life.onEnd(() => WORK.closeFile(result))
      return result
    })
  }
}

/** Follows a request that has not passed the binding. One with invalid arguments never starts. */
function followRequest(life: Life, request: Untyped): void {
  if (queuedRequests.has(request) || activeDriver === undefined) return
  const { freezes } = activeDriver
  const thaw = (): boolean => freezes.delete(request)
  if (WORK.afterOpendir(request, thaw)) freezes.set(request, `fs.opendir of ${life.name}`)
  else if (!request[WORK.onFileDone]) refuse(life, 'file stream')
}

/** Queues a job of crypto or, from Node 26 on, for a whole file. */
function queueJob(life: Life, type: string, job: Untyped): void {
  const run = job[WORK.run].bind(job)
  job[WORK.run] = () => {
    if (job[WORK.onJobDone]) return queueRequest(life, type, job, WORK.onJobDone, run)
    const result = run()
    return result instanceof Promise ? promised(type)(life, [], () => result) : result
  }
}

/** Compresses in this thread, when the job's turn has come. */
function queueZlib(life: Life, handle: Untyped): void {
  WORK.deferZlib(handle, write => {
    const bound = AsyncResource.bind(write)
    activeDriver?.queue(life, 'zlib', finish => finish(bound))
  })
}
