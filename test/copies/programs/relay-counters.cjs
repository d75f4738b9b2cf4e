// A preload for a program under `putnext run`. It gives the program the stack's own copy counters of the relay thread.
const threads = require('node:worker_threads')

/** The relay exports nothing, so its heap is searched. @returns {unknown[]} */
function findCounters() {
  const session = new (require('node:inspector').Session)()
  session.connect()
  /** @type {(method: string, params: object) => any} */
  const ask = (method, params) => {
    let answer
    session.post(method, params, (_, result) => (answer = result))
    return answer
  }
  const prototypeObjectId = ask('Runtime.evaluate', { expression: 'Object.prototype' }).result.objectId
  ask('Runtime.callFunctionOn', {
    objectId: ask('Runtime.queryObjects', { prototypeObjectId }).objects.objectId,
    functionDeclaration: 'function () { globalThis.allObjects = this }',
  })
  session.disconnect()
  /** @type {object[]} */
  const all = Reflect.get(globalThis, 'allObjects').splice(0)
  return all.filter(one => Object.hasOwn(one, 'ipc-kernel') && Object.hasOwn(one, 'edge'))
}

if (threads.isMainThread) {
  threads.Worker = class extends threads.Worker {
    /** @param {string} file @param {import('node:worker_threads').WorkerOptions} options */
    constructor(file, options) {
      super(file, { ...options, execArgv: [...(options.execArgv ?? []), '--require', __filename] })
    }
  }
  require('node:module').syncBuiltinESMExports()
} else {
  const channel = new threads.BroadcastChannel('relay-counters').unref()
  /** @type {unknown[] | undefined} */
  let counters
  channel.onmessage = () => channel.postMessage((counters ??= findCounters()))
}
