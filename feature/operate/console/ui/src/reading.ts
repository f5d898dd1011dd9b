/** The format options that settle how the values of a text file are read, each with its label and choices. */
export const readingOptions: Record<string, [label: string, ...choices: string[]]> = {
  decimal_separator: ["Decimal separator", ".", ","],
  date_order: ["Date order", "dmy", "mdy", "ymd"],
  encoding: ["Encoding", "utf8", "win1252", "win1250", "win1251", "latin1", "sjis", "gbk", "big5", "euc_kr"],
};
