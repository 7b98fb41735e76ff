public enum OwnJSON { public static let name = "JSON" }
