/**
 * A new context of `node:vm` has its own `Date` and `Math`, which are patched before an incarnation's code runs in it.
 */
import vm from 'node:vm'
import { outsideIncarnations } from '../incarnation.ts'
import { Patches, type Untyped } from '../patches.ts'
import { patchDate, patchFormats, patchTemporal } from './clocks.ts'
import { fraction, spareRandomOf } from './random.ts'

const patched = new WeakSet<object>()
const FIND_GLOBAL = new vm.Script('[this, {}]')

function patchContext(context: vm.Context): vm.Context {
  if (!vm.isContext(context) || patched.has(context)) return context
  patched.add(context)
  const [global, sample]: Untyped = outsideIncarnations(() => FIND_GLOBAL.runInContext(context))
  // A program may have put other objects in. In a test runner's context, `instanceof` accepts those too.
  const isOwn = (name: string): boolean =>
    Object.prototype.isPrototypeOf.call(Object.getPrototypeOf(sample), global[name])
  // These are never undone, so that the context can be freed. Outside incarnations they have no effect.
  const patches = new Patches()
  if (isOwn('Date')) patchDate(patches, global)
  if (isOwn('Intl')) patchFormats(patches, global.Intl)
  if (isOwn('Temporal')) patchTemporal(patches, global.Temporal)
  if (isOwn('Math')) patches.swap(global.Math, 'random', incarnation => fraction(spareRandomOf(incarnation)))
  return context
}

export function patchContexts(patches: Patches): void {
  patches.swap(vm, 'createContext', (_, args, original) => patchContext(original(...args)))
  // Both forms of `runInNewContext` end here.
  patches.swap(vm.Script.prototype, 'runInContext', function (_, [context, options], original) {
    return original.call(this, patchContext(context), options)
  })
}
