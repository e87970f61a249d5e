/** The problems of `users sync`. */
export type UsersProblem = never

/** The notices of `users sync`. */
export type UsersNotice = never
