/**
 * Returns an object that has these members instead of its own. It may be an instance of a class,
 * whose other methods still call the original members.
 */
export const override = <T extends object>(object: T, members: NoInfer<Partial<T>>): T =>
  new Proxy(object, {
    get(_, name) {
      const member = Reflect.get(Object.hasOwn(members, name) ? members : object, name)
      // Private fields can't be reached through a proxy.
      return typeof member === 'function' ? member.bind(object) : member
    },
  })
