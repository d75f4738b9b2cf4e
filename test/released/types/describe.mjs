// Describes the declarations of a build as plain data: each export, and every type that can be reached from one. The
// compiler resolves aliases, inheritance, generics and merged declarations, so only the shapes that a program sees are left.
// The build has removed what is marked `@internal`, so the description stops there.
//
// TypeScript 7 calls its API unstable. Only this file uses it, and the records do not depend on it.

import { mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, posix } from 'node:path'
import { fileURLToPath } from 'node:url'
import {
  API,
  ElementFlags,
  ModifierFlags,
  ObjectFlags,
  SignatureKind,
  SymbolFlags,
  TypeFlags,
} from 'typescript/sync'

/** @import { Project, Signature, Symbol as TypeSymbol, Type } from 'typescript/sync' */
/** @import { Declarations, Members, Shape, SignatureShape } from './shapes.mjs' */

const OPTIONS = {
  strict: true,
  module: 'nodenext',
  lib: ['es2023', 'esnext.disposable'],
  types: ['node'],
  typeRoots: [fileURLToPath(new URL('../../../node_modules/@types', import.meta.url))],
}

/**
 * @param {string} folder of a package whose declarations are built
 * @returns {Declarations}
 */
export function describeTypes(folder) {
  const root = realpathSync(folder)
  const entries = Object.entries(JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).exports)
    .filter(([, entry]) => entry?.types !== undefined)
    .map(([path, { types }]) => ({ name: posix.join('putnext', path), file: join(root, types) }))
  const scratch = mkdtempSync(join(tmpdir(), 'putnext-types-'))
  const configPath = join(scratch, 'tsconfig.json')
  const config = JSON.stringify({ compilerOptions: OPTIONS, files: entries.map(({ file }) => file) })
  writeFileSync(configPath, config)
  const api = new API({ cwd: root })
  try {
    const [project] = api.createSnapshot({ openProjects: [configPath] }).getProjects()
    const describer = new Describer(/** @type {Project} */ (project), root)
    const found = entries.map(({ name, file }) => ({ name, symbols: describer.exportsOf(file) }))
    const exports = Object.fromEntries(found.map(({ name, symbols }) => [name, describer.describe(symbols)]))
    return { exports, types: describer.finish() }
  } finally {
    api.close()
    rmSync(scratch, { recursive: true })
  }
}

/** @template {{ name: string }} T @param {readonly T[]} list */
const byName = list => list.toSorted((a, b) => (a.name < b.name ? -1 : 1))

/**
 * @typedef {object} Syntax the parts of a declaration that the checker does not report
 * @property {number} [modifierFlags]
 * @property {unknown} [questionToken]
 * @property {readonly { defaultType?: unknown }[]} [typeParameters]
 */

/** @param {TypeSymbol | Signature} one @returns {Syntax} */
const syntaxOf = one =>
  /** @type {Syntax} */ (('declarations' in one ? one.declarations[0] : one.declaration)?.resolve() ?? {})

/** @param {TypeSymbol | Signature} one */
const isHidden = one =>
  ((syntaxOf(one).modifierFlags ?? 0) & ModifierFlags.NonPublicAccessibilityModifier) !== 0

/** @param {readonly Shape[]} shapes @returns {Shape} */
function unionOf(shapes) {
  const texts = new Set(shapes.flat().map(shape => JSON.stringify(shape)))
  if (texts.has('"true"') && texts.delete('"false"') && texts.delete('"true"')) texts.add('"boolean"')
  const variants = [...texts].sort().map(text => JSON.parse(text))
  return variants.length === 1 ? variants[0] : variants
}

class Describer {
  /** @type {Record<string, Members>} */
  #types = {}
  /** Names in `#types`, by the identity of the type. @type {Map<string | number, string>} */
  #names = new Map()
  /** Objects whose members are not yet described. @type {{ name: string, type: Type }[]} */
  #pending = []
  /** Each request to the compiler is a round trip to its process. @type {Map<Type, Shape>} */
  #shapes = new Map()
  /** Exported names. The compiler forgets the name of an inferred type. @type {Map<Type, string>} */
  #exportedAs = new Map()
  /** The types that are marked `@sealed`, and their symbols, which the instances of a generic type share. */
  #sealed = new Set()
  #program
  #checker
  #root

  /** @param {Project} project @param {string} root */
  constructor(project, root) {
    this.#program = project.program
    this.#checker = project.checker
    this.#root = root
    for (const path of this.#program.getSourceFileNames()) if (this.#isOwn(path)) this.#findSealed(path)
  }

  /** @param {string} path @returns {boolean} true for a file of the package itself */
  #isOwn(path) {
    return path.startsWith(`${this.#root}/`) && !path.includes('/node_modules/', this.#root.length)
  }

  /** @param {string} path */
  #findSealed(path) {
    if (!readFileSync(path, 'utf8').includes('@sealed')) return
    const file = this.#program.getSourceFile(path)
    for (const statement of file?.statements ?? []) {
      const { name, pos } = /** @type {any} */ (statement)
      // The position of a statement is before its comments.
      if (name === undefined || !/@sealed\b/.test(file?.text.slice(pos, name.pos) ?? '')) continue
      const symbol = /** @type {TypeSymbol} */ (this.#checker.getSymbolAtLocation(name))
      const type = this.#checker.getDeclaredTypeOfSymbol(symbol)
      if (symbol.flags & SymbolFlags.TypeAlias) this.#exportedAs.set(type, symbol.name)
      for (const one of [symbol, ...(type.isUnionType() ? type.getTypes() : [type])]) this.#sealed.add(one)
    }
  }

  /** @param {string} path @returns {{ name: string, symbol: TypeSymbol }[]} */
  exportsOf(path) {
    const file = this.#program.getSourceFile(path)
    const module = file && this.#checker.getSymbolAtLocation(file)
    if (module === undefined) throw new Error(`${path} is missing: build with declarations`)
    return byName(this.#checker.getExportsOfModule(module)).map(exported => {
      const { name, flags } = exported
      const symbol = flags & SymbolFlags.Alias ? this.#checker.getAliasedSymbol(exported) : exported
      if (this.#checker.isUnknownSymbol(symbol)) throw new Error(`${path}: cannot resolve ${name}`)
      if (symbol.flags & SymbolFlags.TypeAlias)
        this.#exportedAs.set(this.#checker.getDeclaredTypeOfSymbol(symbol), name)
      return { name, symbol }
    })
  }

  /** @param {readonly { name: string, symbol: TypeSymbol }[]} exports @returns {Members} */
  describe(exports) {
    /** @type {Members} */
    const found = {}
    for (const { name, symbol } of exports) {
      if (symbol.flags & SymbolFlags.Value)
        found[name] = this.#shapeOf(this.#checker.getTypeOfSymbol(symbol), name)
      if ((symbol.flags & SymbolFlags.Type) === 0) continue
      const shape = this.#shapeOf(this.#checker.getDeclaredTypeOfSymbol(symbol), name)
      // One entry for each number of type arguments that a program may give.
      const parameters = [...(syntaxOf(symbol).typeParameters ?? [])]
      const required = parameters.filter(one => one.defaultType === undefined).length
      for (let count = required; count <= parameters.length; count++)
        found[`type ${name}${count === 0 ? '' : `<${Array(count).fill('_').join(', ')}>`}`] = shape
    }
    return found
  }

  /** Works breadth first, so that a type without a name is named by a short path. */
  finish() {
    for (const { name, type } of this.#pending) this.#types[name] = this.#membersOf(type, name)
    return Object.fromEntries(Object.entries(this.#types).sort(([a], [b]) => (a < b ? -1 : 1)))
  }

  /** @param {TypeSymbol | undefined} symbol @returns {boolean} true if Node, TypeScript or a dependency declares it */
  #isForeign(symbol) {
    const paths = symbol?.declarations.map(({ path }) => path) ?? []
    return paths.length > 0 && !paths.some(path => this.#isOwn(path))
  }

  /** @param {Type} type */
  #isForeignClass(type) {
    const symbol = type.getSymbol()
    return (
      ((symbol?.flags ?? 0) & (SymbolFlags.Class | SymbolFlags.Interface)) !== 0 && this.#isForeign(symbol)
    )
  }

  /** @param {readonly TypeSymbol[]} symbols */
  #typesOf(symbols) {
    return symbols.length === 0 ? [] : this.#checker.getTypeOfSymbol(symbols)
  }

  /** @param {Type | undefined} type @param {string} place @param {boolean} isOptional */
  #shapeOfSlot(type, place, isOptional) {
    const shape = this.#shapeOf(type, place)
    return isOptional && Array.isArray(shape) ? unionOf(shape.filter(one => one !== 'undefined')) : shape
  }

  /**
   * @param {Type | undefined} type
   * @param {string} place becomes the name of an object type that has none
   * @returns {Shape}
   */
  #shapeOf(type, place) {
    if (type === undefined || type.isErrorType()) throw new Error(`the type of ${place} cannot be resolved`)
    if (type.isLiteralType()) return type.isStringLiteralType() ? `'${type.value}'` : String(type.value)
    if (type.isIntrinsicType()) return type.intrinsicName
    if (type.flags & TypeFlags.UniqueESSymbol) return 'symbol'
    if (type.isTemplateLiteralType()) return this.#checker.typeToString(type)
    const known = this.#shapes.get(type)
    if (known !== undefined) return known
    // For a type that contains itself without an object in between, as that of JSON does.
    this.#shapes.set(type, 'any')
    const shape = this.#compositeShape(type, this.#exportedAs.get(type) ?? place)
    this.#shapes.set(type, shape)
    return shape
  }

  /** @param {Type} type @param {string} place @returns {Shape} */
  #compositeShape(type, place) {
    if (type.isUnionType()) {
      const name = type.getAliasSymbol()?.name ?? place
      return unionOf(type.getTypes().map(one => this.#shapeOf(one, name)))
    }
    if (type.flags & TypeFlags.Instantiable) {
      const constraint = this.#checker.getBaseConstraintOfType(type)
      return constraint === undefined ? 'any' : this.#shapeOf(constraint, place)
    }
    if (type.isIntersectionType()) {
      const branded = type.getTypes().find(one => one.flags & TypeFlags.Primitive)
      if (branded !== undefined) return this.#shapeOf(branded, place)
    }
    if (type.isTypeReference() && type.getTarget().isTupleType()) return this.#tupleShape(type, place)
    if (this.#isForeignClass(type)) return this.#foreignShape(type, place)
    const flags = type.getSymbol()?.flags ?? 0
    const mayBeFunction = flags & (SymbolFlags.Function | SymbolFlags.TypeLiteral)
    if (
      flags & SymbolFlags.Method ||
      (mayBeFunction && this.#checker.getPropertiesOfType(type).length === 0)
    ) {
      const calls = this.#signaturesOf(type, SignatureKind.Call, place)
      if (calls.length > 0) return { calls }
    }
    return `#${this.#nameOf(type, place)}`
  }

  /** @param {Type} type @param {string} place @returns {Shape[]} */
  #typeArguments(type, place) {
    if (!type.isTypeReference()) return []
    const target = type.getTarget()
    const all = this.#checker.getTypeArguments(type)
    // An instance of a class or an interface may have `this` as a further argument.
    const own = target.isClassOrInterface() ? all.slice(0, target.getTypeParameters().length) : all
    return own.map(one => this.#shapeOf(one, place))
  }

  /** @param {Type} type @param {string} place @returns {Shape} */
  #tupleShape(type, place) {
    const flags = type.isTupleType() ? type.getTarget().elementFlags : []
    const items = this.#typeArguments(type, place).slice(0, flags.length)
    // A constant list of names is used as a set, and new names may come at any place.
    if (items.length > 0 && items.every(item => typeof item === 'string' && item.startsWith("'")))
      return { generic: 'ReadonlyArray', of: [unionOf(items)] }
    const keyOf = (/** @type {number} */ index, flag = flags[index] ?? 0) =>
      flag & ElementFlags.Variable ? `...${index}` : flag & ElementFlags.Optional ? `${index}?` : `${index}`
    // A key that is only digits would change its place in an object.
    return {
      tuple: Object.fromEntries(items.map((item, index) => [keyOf(index).replace(/\d+/, 'item$&'), item])),
    }
  }

  /** @param {Type} type @param {string} place @returns {Shape} */
  #foreignShape(type, place) {
    const { name, declarations } = /** @type {TypeSymbol} */ (type.getSymbol())
    const isValue = type.isObjectType() && type.objectFlags & ObjectFlags.Anonymous
    if (isValue) return `typeof ${name}`
    // The arguments of a schema repeat the whole schema, and those of bytes only name the kind of memory.
    const hasNoise =
      declarations[0]?.path.includes('/valibot/') || /^(Buffer|\w+\dArray|DataView)$/.test(name)
    const of = hasNoise ? [] : this.#typeArguments(type, place)
    return of.length === 0 ? name : { generic: name, of }
  }

  /** @param {Type} type @param {string} place */
  #nameOf(type, place) {
    const symbol = type.getSymbol()
    const alias = this.#isForeign(type.getAliasSymbol()) ? undefined : type.getAliasSymbol()
    const isDeclared =
      type.isObjectType() && type.objectFlags & (ObjectFlags.ClassOrInterface | ObjectFlags.Reference)
    const base = isDeclared && symbol ? symbol.name : (alias?.name ?? place)
    // Each generic method makes new instances of a generic type, without end. Those that look alike are one.
    const identity = isDeclared
      ? JSON.stringify([symbol?.id, this.#typeArguments(type, base)])
      : alias
        ? JSON.stringify([alias.id, type.getAliasTypeArguments().map(one => this.#shapeOf(one, base))])
        : type.id
    let name = this.#names.get(identity)
    if (name !== undefined) return name
    const stem = !isDeclared && (symbol?.flags ?? 0) & SymbolFlags.Class ? `typeof ${symbol?.name}` : base
    // A bundler numbers the types that have one name.
    const plain = stem.replace(/\$\d+/g, '')
    name = plain
    for (let count = 2; Object.hasOwn(this.#types, name); count++) name = `${plain}~${count}`
    this.#names.set(identity, name)
    this.#types[name] = {}
    this.#pending.push({ name, type })
    return name
  }

  /** @param {Type} type @returns {Type[]} the classes of others whose members the type inherits */
  #foreignBases(type) {
    const target = type.isTypeReference() ? type.getTarget() : type
    const bases = type.isIntersectionType() ? type.getTypes() : (target.getBaseTypes() ?? [])
    return bases.flatMap(base => [...(this.#isForeignClass(base) ? [base] : []), ...this.#foreignBases(base)])
  }

  /** @param {Type} type @param {string} name @returns {Members} */
  #membersOf(type, name) {
    /** @type {Members} */
    const members = {}
    const stem = name.replace(/^typeof |~\d+$/g, '')
    const isClass = ((type.getSymbol()?.flags ?? 0) & SymbolFlags.Class) !== 0
    if (isClass) members['(class)'] = 'true'
    if ([type, type.getSymbol(), type.getAliasSymbol()].some(one => this.#sealed.has(one)))
      members['(sealed)'] = 'true'
    const bases = this.#foreignBases(type)
    for (const base of bases) members[`(extends ${base.getSymbol()?.name})`] = this.#shapeOf(base, stem)
    const calls = this.#signaturesOf(type, SignatureKind.Call, stem)
    if (calls.length > 0) members['(call)'] = { calls }
    const constructors = this.#signaturesOf(type, SignatureKind.Construct, stem)
    if (constructors.length > 0) members['(new)'] = { calls: constructors }
    for (const { keyType, valueType } of this.#checker.getIndexInfosOfType(type))
      members[`[${this.#checker.typeToString(keyType)}]?`] = this.#shapeOf(valueType, `${stem}[]`)
    const inherited = []
    const properties = byName(this.#checker.getPropertiesOfType(type))
    const types = this.#typesOf(properties)
    for (const [index, member] of properties.entries()) {
      const isInherited = (isClass || bases.length > 0 || '[number]?' in members) && this.#isForeign(member)
      const key = member.name.replace(/^.*?@(\w+)@\d+$/, '[Symbol.$1]')
      if (member.flags & SymbolFlags.Prototype || /^_|#/.test(key)) continue
      if (isInherited) inherited.push(key)
      if (isInherited || (!this.#isForeign(member) && isHidden(member))) continue
      const isOptional = (member.flags & SymbolFlags.Optional) !== 0
      members[isOptional ? `${key}?` : key] = this.#shapeOfSlot(types[index], `${stem}.${key}`, isOptional)
    }
    if (inherited.length > 0) members['(inherited)'] = inherited.join(' ')
    return members
  }

  /** @param {Type} type @param {SignatureKind} kind @param {string} place @returns {SignatureShape[]} */
  #signaturesOf(type, kind, place) {
    const signatures = this.#checker.getSignaturesOfType(type, kind).filter(one => !isHidden(one))
    return signatures.map(signature => {
      const types = this.#typesOf(signature.getParameters())
      const parameters = signature.getParameters().map((parameter, index, all) => {
        const isRest = signature.hasRestParameter && index === all.length - 1
        const isOptional = syntaxOf(parameter).questionToken !== undefined
        const key = isRest ? `...${parameter.name}` : isOptional ? `${parameter.name}?` : parameter.name
        return [key, this.#shapeOfSlot(types[index], `${place}(${parameter.name})`, isOptional)]
      })
      const result = this.#shapeOf(this.#checker.getReturnTypeOfSignature(signature), `${place}()`)
      return [Object.fromEntries(parameters), result]
    })
  }
}
