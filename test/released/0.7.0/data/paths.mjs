/** The paths of a document's fields. The items of a list share one path. */
export const pathsIn = (value, path) =>
  typeof value !== 'object' || value === null
    ? []
    : Object.entries(value).flatMap(([key, inner]) =>
        Array.isArray(value)
          ? pathsIn(inner, `${path}[]`)
          : [`${path}.${key}`, ...pathsIn(inner, `${path}.${key}`)],
      )
