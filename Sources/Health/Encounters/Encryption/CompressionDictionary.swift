/// The preset deflate dictionary for compressing values: text that is common in rows, with the most frequent last.
///
/// Never change it, because stored values depend on every byte. A different dictionary needs a new codec number.
enum CompressionDictionary {
  static let bytes: [UInt8] = lines.utf8.filter { $0 != UInt8(ascii: "\n") }

  private static let lines: String = #"""
    {"resourceType":"Appointment","status":"booked","slot":[{"reference":"Slot/"}],"participant":[{"actor":{"resou
    rceType":"MedicationRequest","medicationCodeableConcept":{"coding":[{"system":"https://dmd.nhs.uk","dosageInst
    ruction":[{"text":"groupIdentifier":"dispenseRequest":"requester":{"resourceType":"AllergyIntolerance","clinic
    alStatus":"verificationStatus":{"resourceType":"Observation","status":"final","effectiveDateTime":""valueQuant
    ity":{"value":"unit":"http://unitsofmeasure.org""http://loinc.org""note":[{"text":""reasonCode":["meta":{"last
    Updated":"+00:00","profile":["https://fhir.hl7.org.uk/StructureDefinition/UKCore-"],"tag":[{"resourceType":"Qu
    estionnaireResponse","item":[{"linkId":"","text":"?","answer":[{"valueString":""}]},"active":true,"name":[{"us
    e":"official","family":"","given":[""]}],"telecom":[{"system":"phone","value":"07","use":"mobile"}],"gender":"
    female","birthDate":"19","address":[{"use":"home","line":[""],"city":"","postalCode":""}],"contact":[{"relatio
    nship":{"resourceType":"Patient","identifier":[{"system":"https://fhir.nhs.uk/Id/nhs-number","value":"","exten
    sion":[{"url":"https://fhir.hl7.org.uk/StructureDefinition/Extension-UKCore-NHSNumberVerificationStatus","valu
    eCodeableConcept":{"coding":[{"system":"https://fhir.hl7.org.uk/CodeSystem/UKCore-NHSNumberVerificationStatusE
    ngland","code":"01","display":"Number present and verified"}]}}]}],{"horizon":0,"entries":[["number":"","field
    s":[""],"blocks":[""],{"resourceType":"Communication","status":"preparation","category":[channel"about":[{"rec
    ipient":[due{"resourceType":"ServiceRequest","status":"active","performer":[{"locationReference":[{"reference"
    :"Location/{"resourceType":"Encounter","class":{"system":"http://terminology.hl7.org/CodeSystem/v3-ActCode","c
    ode":"EMER"},"subject":{"reference":"Patient/"},"serviceProvider":{"identifier":repeat-caller","valueCode":"no
    "},disposition","valueCoding":pathways-dx-codes"OutcomeOfAttendance"{"coding":[{"system":"http://snomed.info/s
    ct","code":"urgency""statusHistory":[{"status":"in-progress","period":{"start":"arrived""triaged""finished"{"o
    peration":"","arguments":"","result":{"encounter":["Encounter","",1],"repeatCaller":"no","earlier":[],"unheard
    ":[]},"merged":false,"made":{"writes":[["ServiceRequest","",1],["Task","",2]],"user":"","role":"","organisatio
    n":"","software":"quartet ","correlation":"","at":1,"patient":"","encounter":"","cluster":1"sorted":"{"resourc
    eType":"Task","status":"requested","intent":"order","code":{"coding":[{"system":"https://quartet.example/CodeS
    ystem/task-kind","code":"dispatch"}]},"for":{"reference":"Patient/"},"encounter":{"reference":"Encounter/"},"a
    uthoredOn":"","lastModified":"","focus":{"reference":"ServiceRequest/"},"input":[{"type":{"coding":[{"system":
    "https://quartet.example/CodeSystem/task-input","code":"service"}]},"valueIdentifier":{"system":"https://fhir.
    nhs.uk/Id/ods-organization-code","value":""}},{"type":"need"}]},"valueCode":"ambulance"},"priority"}]},"valueC
    odeableConcept":{"coding":[{"system":"https://fhir.nhs.uk/CodeSystem/arp-priority-codes","code":"C2"},{"system
    ":"https://quartet.example/CodeSystem/rank","code":"2"}]}}],"priority":"asap","executionPeriod":{"start":""},"
    restriction":{"period":{"end":""}},"id":"","extension":[{"url":"https://quartet.example/StructureDefinition/le
    ase","extension":[{"url":"number","valuePositiveInt":1},{"url":"holder","valueString":""},{"url":"until","valu
    eInstant":""},{"url":"held","valueBoolean":false}]}],"owner":{"identifier":{"system":"https://quartet.example/
    Id/callsign","value":""}},"businessStatus":unit-status"completed"
    """#
}
