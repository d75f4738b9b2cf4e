// Finds what a program could use in the types of a release, and cannot use today.
//
// The rules depend on the direction in which a value passes. Nothing may go in either direction. An input (an argument,
// or the result of a callback) must accept all that it accepted, and require nothing new. An output may gain members
// and further cases of a union, but must not become optional or another kind of value. An instance of
// a class or of a sealed type is always an output: only Putnext makes it, and a program just passes it back.

/** @import { Declarations, Members, Shape, SignatureShape, Variant } from './shapes.mjs' */
/** @typedef {'input' | 'output'} Direction */

/**
 * @typedef {object} Loss
 * @property {string} text a sentence that begins with the released name of the type
 * @property {string} path how a program reaches that type from an export
 * @property {string} owner the object that has the member, as `DIRECTION #NAME`
 */

/** The records name the classes of JavaScript and Node without their members. @type {Record<string, string[]>} */
const SUPERTYPES = {
  Array: ['ReadonlyArray', 'Iterable'],
  ReadonlyArray: ['Iterable'],
  Set: ['ReadonlySet', 'Iterable'],
  ReadonlySet: ['Iterable'],
  Map: ['ReadonlyMap'],
  Promise: ['PromiseLike'],
  Buffer: ['Uint8Array', 'ArrayBufferView'],
  Uint8Array: ['ArrayBufferView'],
  undefined: ['void'],
}

/** Levels of objects that are compared to choose among the cases of a union, or among overloads. */
const TRIAL_DEPTH = 2

/**
 * @param {Declarations} released
 * @param {Declarations} today
 * @returns {Loss[]}
 */
export function lossesSince(released, today) {
  const comparison = new Comparison(released, today, Number.POSITIVE_INFINITY)
  /** @type {{ old: Shape, now: Shape, place: string }[]} */
  const types = []
  for (const [entry, exports] of Object.entries(released.exports))
    for (const [name, old] of Object.entries(exports)) {
      const [now, place] = [today.exports[entry]?.[name], `${entry}: ${name}`]
      if (now === undefined) comparison.report(place, 'is gone')
      else if (name.startsWith('type ')) types.push({ old, now, place })
      else comparison.shapes(old, now, 'output', place)
    }
  comparison.finish()
  // The values have shown in which directions each type passes. A type that no value uses counts as an input.
  const used = new Set(comparison.seen)
  for (const { old, now, place } of types) {
    const known = DIRECTIONS.filter(way => variantsOf(old).some(one => used.has(`${way} ${one}`)))
    for (const way of known.length > 0 ? known : DIRECTIONS.slice(0, 1))
      comparison.shapes(old, now, way, place)
  }
  comparison.finish()
  // Options that a program can also read back must be free to accept more.
  const isWiderInput = (/** @type {Loss} */ { text, owner }) =>
    text.includes(' may now be ') &&
    owner.startsWith('output') &&
    comparison.seen.has(owner.replace('output', 'input'))
  return [...comparison.losses.values()]
    .filter(loss => !isWiderInput(loss))
    .sort((a, b) => (a.text < b.text ? -1 : 1))
}

/** @type {readonly Direction[]} */
const DIRECTIONS = ['input', 'output']

/** @param {Shape} shape @returns {Variant[]} */
function variantsOf(shape) {
  const all = Array.isArray(shape) ? shape : shape === 'never' ? [] : [shape]
  return all.includes('boolean') ? [...all.filter(one => one !== 'boolean'), 'false', 'true'] : all
}

/** @param {Variant} variant @returns {string} a primitive type, a literal, a class, `#`, `tuple` or `function` */
function kindOf(variant) {
  if (typeof variant === 'string') return variant.startsWith('#') ? '#' : variant
  return 'generic' in variant ? variant.generic : 'tuple' in variant ? 'tuple' : 'function'
}

/** @param {string} kind @returns {string | undefined} the primitive type of a literal */
function primitiveOf(kind) {
  if (/^['`]/.test(kind)) return 'string'
  if (/^-?\d/.test(kind)) return 'number'
  return kind === 'true' || kind === 'false' ? 'boolean' : undefined
}

/** @param {string} kind @param {string} wider @returns {boolean} */
const isKindOf = (kind, wider) =>
  kind === wider ||
  primitiveOf(kind) === wider ||
  (SUPERTYPES[kind] ?? []).includes(wider) ||
  (kind === 'tuple' && isKindOf('Array', wider)) ||
  (wider === 'object' && /^([#A-Z]|tuple|function)/.test(kind))

/** @param {Variant} variant */
const textOf = variant => (typeof variant === 'string' ? variant.replace(/^#/, '') : kindOf(variant))

/** @typedef {{ name: string, shape: Shape, isOptional: boolean, isRest: boolean }} Slot a member or a parameter */

/** Trials read the same members many times. @type {WeakMap<Members, Slot[]>} */
const knownSlots = new WeakMap()

/** @param {Members} members @returns {Slot[]} */
function slotsOf(members) {
  const slots =
    knownSlots.get(members) ??
    Object.entries(members)
      .filter(([key]) => !['(inherited)', '(sealed)', '(unshown)'].includes(key))
      .map(([key, shape]) => ({
        name: key.replace(/^\.\.\.|\?$/g, ''),
        shape: key.endsWith('?') ? [...variantsOf(shape), 'undefined'] : shape,
        isOptional: key.endsWith('?') || key.startsWith('...'),
        isRest: key.startsWith('...'),
      }))
  knownSlots.set(members, slots)
  return slots
}

/** @param {Members} members */
const inheritedBy = members => String(members['(inherited)'] ?? '').split(' ')

/** @param {Members} members @returns {Set<string>} the names of its own members and of the inherited ones */
const namesOf = members => new Set([...slotsOf(members).map(({ name }) => name), ...inheritedBy(members)])

const ROOT = { level: 0, path: '', owner: '' }

class Comparison {
  /** By their text. @type {Map<string, Loss>} */
  losses = new Map()
  /** Weight of the losses. Those of an object's own members outweigh all that are nested. */
  cost = 0
  /** The released objects that were compared, each as `DIRECTION #NAME`. @type {Set<string>} */
  seen = new Set()
  /** Pairs of objects that were compared, or wait for it. @type {Map<string, () => void>} */
  #pairs = new Map()
  /** The object whose members are being compared. */
  #current = ROOT
  #released
  #today
  #depth

  /** @param {Declarations} released @param {Declarations} today @param {number} depth levels of objects to compare */
  constructor(released, today, depth) {
    this.#released = released
    this.#today = today
    this.#depth = depth
  }

  /** Compares the objects that `shapes` has met, and those that they lead to. */
  finish() {
    for (const [pair, compare] of this.#pairs) {
      this.#pairs.set(pair, () => {})
      compare()
    }
    this.#current = ROOT
  }

  /** @param {string} place @param {string} change */
  report(place, change) {
    const { level, path, owner } = this.#current
    const text = `${place} ${change}`
    if (!this.losses.has(text)) this.losses.set(text, { text, path, owner })
    // A lost literal most likely tells the cases of a union apart.
    const weight = change.endsWith("'") ? 20 : change === 'is new and required' ? 0.1 : 1
    this.cost += weight / 1000 ** level
  }

  /** @param {Shape} old @param {Shape} now @param {Direction} way @param {string} place @returns {void} */
  shapes(old, now, way, place) {
    if (typeof old === 'string' && old === now && kindOf(old) !== '#') return
    if (!Array.isArray(old) && kindOf(old) === 'function' && typeof now === 'string') {
      // A function that has gained properties.
      const callable = this.#today.types[now.slice(1)]
      if (callable?.['(call)']) return this.#members({ '(call)': old }, callable, way, place)
    }
    const [olds, nows] = [variantsOf(old), variantsOf(now)]
    const receiver = way === 'input' ? nows : olds
    if (nows.includes('any') || receiver.some(one => one === 'any' || one === 'unknown')) return
    if (receiver.length === 1 && receiver[0] === 'void') return
    /** @param {Variant} before @param {Variant} after */
    const match = (before, after) =>
      way === 'input' ? isKindOf(kindOf(before), kindOf(after)) : isKindOf(kindOf(after), kindOf(before))
    const isKept = (/** @type {Variant} */ one) =>
      kindOf(one) !== '#' && olds.includes(one) && nows.includes(one)
    for (const variant of olds.filter(one => !isKept(one))) {
      const candidates = nows.filter(one => match(variant, one))
      if (candidates.length > 0)
        this.#withClosest(variant, candidates, (comparison, one) =>
          comparison.#variants(variant, one, way, place),
        )
      else if (way === 'input') this.report(place, `no longer accepts ${textOf(variant)}`)
      else if (
        variant !== 'null' &&
        variant !== 'undefined' &&
        !nows.includes(primitiveOf(kindOf(variant)) ?? '')
      )
        this.report(place, `is no longer ${textOf(variant)}`)
    }
    if (way === 'input') return
    for (const variant of nows.filter(one => !isKept(one))) {
      const primitive = primitiveOf(kindOf(variant))
      const isFurtherCase =
        primitive !== undefined && olds.some(one => primitiveOf(kindOf(one)) === primitive)
      if (!isFurtherCase && !olds.some(one => match(one, variant)))
        this.report(place, `may now be ${textOf(variant)}`)
    }
  }

  /**
   * Compares with the candidate that has lost least.
   * @template T
   * @param {T} old @param {readonly T[]} candidates @param {(comparison: Comparison, candidate: T) => void} compare
   */
  #withClosest(old, candidates, compare) {
    if (candidates.length === 1) return compare(this, /** @type {T} */ (candidates[0]))
    // Trials are costly, and a candidate that reads the same is nearly always the right one.
    const text = JSON.stringify(old)
    const same = candidates.filter(one => JSON.stringify(one) === text)
    const depth = Math.min(TRIAL_DEPTH, this.#depth - this.#current.level)
    let [closest, least] = [/** @type {T} */ (candidates[0]), Number.POSITIVE_INFINITY]
    for (const candidate of new Set([...same, ...candidates])) {
      const trial = new Comparison(this.#released, this.#today, depth)
      compare(trial, candidate)
      trial.finish()
      if (trial.cost < least) [closest, least] = [candidate, trial.cost]
      if (least === 0) break
    }
    compare(this, closest)
  }

  /** @param {Variant} old @param {Variant} now of a matching kind @param {Direction} way @param {string} place */
  #variants(old, now, way, place) {
    if (typeof old === 'string' || typeof now === 'string') {
      if (kindOf(old) === '#' && kindOf(now) === '#') this.#schedule(String(old), String(now), way, place)
    } else if ('calls' in old && 'calls' in now) {
      for (const signature of old.calls)
        this.#withClosest(signature, now.calls, (comparison, one) =>
          comparison.#signatures(signature, one, way, place),
        )
    } else if ('tuple' in old && 'tuple' in now)
      this.#positions(old.tuple, now.tuple, way, name => `${place}.${name}`)
    else {
      const [olds, nows] = [argumentsOf(old), argumentsOf(now)]
      for (const [index, one] of olds.entries())
        this.shapes(one, nows[index] ?? 'any', way, `${place}<${index}>`)
    }
  }

  /** @param {string} old @param {string} now both as `#NAME` @param {Direction} given @param {string} place */
  #schedule(old, now, given, place) {
    const name = old.slice(1)
    const [before = {}, after = {}] = [this.#released.types[name], this.#today.types[now.slice(1)]]
    const isPassedOn = '(class)' in before || '(sealed)' in before
    const { level, path } = this.#current
    const pair = `${given} ${old} ${now}`
    if (level >= this.#depth || this.#pairs.has(pair)) return
    this.seen.add(`${isPassedOn ? 'output' : given} ${old}`)
    this.#pairs.set(pair, () => {
      this.#current = {
        level: level + 1,
        path: path === '' ? place : `${path} > ${place}`,
        owner: `${isPassedOn ? 'output' : given} ${old}`,
      }
      if (!isPassedOn) this.#members(before, after, given, name)
      else if (given === 'output') this.#members(before, after, 'output', name)
      else if ('(class)' in after || '(sealed)' in after || old === now)
        this.#members(before, this.#extending(name, after), 'output', name)
      else this.#stillFits(this.#today.types[name] ?? before, after, place)
    })
  }

  /**
   * A parameter may now be of a base type. A program still passes today's type of the old name, if that extends it.
   * @param {string} name @param {Members} base
   */
  #extending(name, base) {
    const instance = this.#today.types[name] ?? base
    return namesOf(instance).isSupersetOf(namesOf(base).difference(new Set(['']))) ? instance : base
  }

  /**
   * A function may need less of an instance than it did.
   * @param {Members} instance @param {Members} needed @param {string} place
   */
  #stillFits(instance, needed, place) {
    const names = namesOf(instance)
    for (const { name, isOptional } of slotsOf(needed))
      if (!isOptional && !names.has(name)) this.report(`${place}.${name}`, 'is new and required')
  }

  /** @param {Members} old @param {Members} now @param {Direction} way @param {string} place */
  #members(old, now, way, place) {
    const nows = new Map(slotsOf(now).map(slot => [slot.name, slot]))
    const [oldNames, names] = [namesOf(old), namesOf(now)]
    for (const slot of slotsOf(old)) {
      const isNowInherited = names.has(slot.name) && !nows.has(slot.name)
      const isRedeclared =
        slot.name.startsWith('(extends') &&
        !names.has(slot.name) &&
        inheritedBy(old).every(name => names.has(name))
      if (slot.name !== '(class)' && !isNowInherited && !isRedeclared)
        this.#slots(slot, nows.get(slot.name), way, `${place}.${slot.name}`)
    }
    const unshown = String(old['(unshown)'] ?? '').split(' ')
    for (const slot of nows.values())
      if (!oldNames.has(slot.name) && !unshown.includes(slot.name))
        this.#slots(undefined, slot, way, `${place}.${slot.name}`)
  }

  /** @param {SignatureShape} old @param {SignatureShape} now @param {Direction} way @param {string} place */
  #signatures([oldParameters, oldResult], [parameters, result], way, place) {
    this.#positions(
      oldParameters,
      parameters,
      way === 'input' ? 'output' : 'input',
      name => `${place}(${name})`,
    )
    this.shapes(oldResult, result, way, `${place}()`)
  }

  /** @param {Members} old @param {Members} now @param {Direction} way @param {(name: string) => string} placeOf */
  #positions(old, now, way, placeOf) {
    const [olds, nows] = [slotsOf(old), slotsOf(now)]
    for (let index = 0; index < Math.max(olds.length, nows.length); index++) {
      const [before, after] = [olds[index], nows[index]]
      this.#slots(before, after, way, placeOf((before ?? after)?.name ?? ''))
    }
  }

  /** @param {Slot | undefined} old @param {Slot | undefined} now @param {Direction} way @param {string} place */
  #slots(old, now, way, place) {
    if (now === undefined) this.report(place, 'is gone')
    else if (way === 'input' && !now.isOptional && (old?.isOptional ?? true))
      this.report(place, `is ${old === undefined ? 'new and' : 'now'} required`)
    else if (old === undefined) return
    else if (old.isRest !== now.isRest)
      this.report(place, `is ${old.isRest ? 'no longer' : 'now'} a rest parameter`)
    else this.shapes(old.shape, now.shape, way, place)
  }
}

/** @param {Exclude<Variant, string>} variant @returns {Shape[]} for a tuple, the argument of an array that holds it */
const argumentsOf = variant =>
  'of' in variant ? variant.of : 'tuple' in variant ? [Object.values(variant.tuple).flat()] : []
