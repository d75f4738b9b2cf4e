/**
 * The position of an encoder or decoder within a value. Names and indices go into preallocated arrays, so a valid value
 * costs one store per level and nothing per field. The depth limit bounds recursion.
 */
export class XdrPath {
  readonly maxDepth: number
  depth = 0
  private root = ''
  private readonly names: string[]
  private readonly indices: Int32Array

  constructor(maxDepth: number) {
    this.maxDepth = maxDepth
    this.names = new Array<string>(maxDepth).fill('')
    this.indices = new Int32Array(maxDepth)
  }

  start(root: string): void {
    this.root = root
    this.depth = 0
  }

  /** @returns false if the depth limit is reached */
  enter(name: string): boolean {
    const depth = this.depth
    if (depth >= this.maxDepth) return false
    this.names[depth] = name
    this.indices[depth] = -1
    this.depth = depth + 1
    return true
  }

  /** Sets the index of the next element in the array that was entered last. */
  element(index: number): void {
    this.indices[this.depth - 1] = index
  }

  leave(): void {
    this.depth--
  }

  /** @param field - name of a field at the current position; empty for the position itself */
  describe(field: string): string {
    let text = this.root
    for (let i = 0; i < this.depth; i++) {
      text = joinPath(text, this.names[i]!)
      if (this.indices[i]! >= 0) text += `[${this.indices[i]}]`
    }
    return joinPath(text, field)
  }
}

function joinPath(text: string, name: string): string {
  return text === '' || name === '' ? text + name : `${text}.${name}`
}
