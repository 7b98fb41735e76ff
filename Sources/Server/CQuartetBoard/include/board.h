/// Returns the text of a file of the dispatch board, or NULL if there is none of that name.
const char *_Nullable quartet_board_file(const char *_Nonnull name);
