/** Changes to Node's globals and built-in modules, which can be undone. */
import { syncBuiltinESMExports } from 'node:module'
import { currentIncarnation, type ProgramIncarnation } from './incarnation.ts'

// biome-ignore lint/suspicious/noExplicitAny: Node's overloaded functions and inner objects have no usable types
export type Untyped = any

export type Replacement = (
  this: Untyped,
  incarnation: ProgramIncarnation,
  args: Untyped[],
  original: Untyped,
) => unknown

export class Patches {
  /** Learns of each property before it is defined. */
  beforeDefine: ((object: object, key: PropertyKey) => void) | undefined
  private readonly undoActions: (() => void)[] = []

  /** Applies all parts, or none if one throws. Named imports of built-in modules follow. */
  static apply(parts: readonly ((patches: Patches) => void)[]): Patches {
    const patches = new Patches()
    try {
      for (const part of parts) part(patches)
    } catch (error) {
      patches.undo()
      throw error
    }
    syncBuiltinESMExports()
    return patches
  }

  /** Defines a property for all code, also outside incarnations. */
  define(object: object, key: PropertyKey, descriptor: PropertyDescriptor & ThisType<Untyped>): void {
    this.beforeDefine?.(object, key)
    const before = Object.getOwnPropertyDescriptor(object, key)
    Object.defineProperty(object, key, { configurable: true, ...descriptor })
    this.onUndo(() =>
      before ? Object.defineProperty(object, key, before) : Reflect.deleteProperty(object, key),
    )
  }

  set(object: object, key: PropertyKey, value: unknown): void {
    this.define(object, key, { value, writable: true })
  }

  /** Replaces a function for code of incarnations, if this release of Node has it. Other callers get the original. */
  swap(object: object, key: PropertyKey, replacement: Replacement): void {
    const original: unknown = Reflect.get(object, key)
    if (typeof original !== 'function') return
    function swapped(this: unknown, ...args: unknown[]): unknown {
      const incarnation = currentIncarnation()
      return incarnation
        ? replacement.call(this, incarnation, args, original)
        : Reflect.apply(original as Untyped, this, args)
    }
    this.set(object, key, Object.defineProperties(swapped, Object.getOwnPropertyDescriptors(original)))
  }

  /**
   * Replaces `new` of a class for code of incarnations, under each of its names in each place. Instances keep their
   * class.
   */
  swapClass(targets: readonly Untyped[], names: readonly string[], replacement: Replacement): void {
    const real = targets[0][names[0]!]
    if (typeof real !== 'function') return
    const swapped: Untyped = new Proxy(real, {
      construct(_, args, target): Untyped {
        const incarnation = currentIncarnation()
        const construct = (given: unknown[]) =>
          Reflect.construct(real, given, target === swapped ? real : target)
        return incarnation ? replacement(incarnation, args, construct) : construct(args)
      },
    })
    this.set(real.prototype, 'constructor', swapped)
    for (const target of targets)
      for (const name of names) if (target[name] === real) this.set(target, name, swapped)
  }

  onUndo(undoing: () => void): void {
    this.undoActions.push(undoing)
  }

  undo(): void {
    for (const undoing of this.undoActions.splice(0).reverse()) undoing()
    syncBuiltinESMExports()
  }
}
