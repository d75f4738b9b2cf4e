/** A movable service that offers nothing. */
export const start = () => ({ services: [] })
