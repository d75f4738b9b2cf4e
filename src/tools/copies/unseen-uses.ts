/** Notes the program's uses of things whose copies cannot be seen. unseen.ts names them in the report. */
import { Socket } from 'node:net'
import type { CallCounter } from './call-counter.ts'
import { SHORT_BYTES } from './library.ts'
import { replace, watchGetter } from './replace.ts'

/** Every user of an instance reads its exports, however the instance was made. */
function noteWebAssembly(counter: CallCounter): void {
  const noted = new WeakSet<object>()
  watchGetter(Reflect.get(globalThis, 'WebAssembly')?.Instance.prototype ?? {}, 'exports', instance => {
    if (!noted.has(instance)) counter.noteUnseen('webassembly', counter.caller().trace)
    noted.add(instance)
  })
}

function noteSharedMemory(counter: CallCounter): void {
  const original = SharedArrayBuffer
  const noting: SharedArrayBufferConstructor = new Proxy(original, {
    construct(_, args, target) {
      const memory = Reflect.construct(original, args, target === noting ? original : target)
      if (memory.byteLength >= SHORT_BYTES) counter.noteUnseen('shared-memory', counter.caller().trace)
      return memory
    },
  })
  globalThis.SharedArrayBuffer = original.prototype.constructor = noting
}

/** Each session of HTTP/2 turns off the delay of its socket. */
function noteHttp2(counter: CallCounter): void {
  replace(Socket.prototype, 'setNoDelay', (setNoDelay, socket, args) => {
    if (counter.caller().trace.includes('node:internal/http2/')) counter.noteUnseen('http2')
    return Reflect.apply(setNoDelay, socket, args)
  })
}

export function noteUnseenUses(counter: CallCounter): void {
  noteWebAssembly(counter)
  noteSharedMemory(counter)
  noteHttp2(counter)
}
