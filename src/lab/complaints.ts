/** Errors in a lab file, collected so that its author sees them all at once. */

/** Where in the file something is, as the keys that lead to it. */
export type LabKeyPath = readonly (string | number)[]

/** Something that the file's shape allows and its meaning does not. */
export interface Complaint {
  readonly path: LabKeyPath
  readonly message: string
}

export type Complain = (path: LabKeyPath, message: string) => void

export function attempt<T>(make: () => T, otherwise: T, path: LabKeyPath, complain: Complain): T {
  try {
    return make()
  } catch (error) {
    complain(path, (error as Error).message)
    return otherwise
  }
}
